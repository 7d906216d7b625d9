/** Places the marks of the time axis so that nothing overprints. All lengths are in pixels. */

export interface MarkRequest {
  /** The position of the mark's time on the axis. */
  x: number;
  labelWidth: number;
}
export interface MarkPlacement {
  /** The centre of its badge: `x`, or as near to it as its neighbours allow. */
  centre: number;
  /** The side on which the label is drawn; null if there is no room. */
  labelSide: 'before' | 'after' | null;
  /** What badge and label cover. */
  left: number;
  right: number;
}

/**
 * `marks` are in the order of time. Badges are moved apart; a label that would collide is dropped.
 */
export function placeMarks(
  marks: readonly MarkRequest[],
  badgeWidth: number,
  width: number,
): MarkPlacement[] {
  const radius = badgeWidth / 2;
  // Push overlapping badges to the right, then push back those that passed the right edge.
  const centres: number[] = [];
  for (const mark of marks)
    centres.push(Math.max(mark.x, (centres.at(-1) ?? -radius) + badgeWidth));
  for (let i = centres.length - 1; i >= 0; i--)
    centres[i] = Math.min(centres[i] ?? 0, (centres[i + 1] ?? width + radius) - badgeWidth);

  let freeFrom = 0;
  return marks.map(({ labelWidth }, i) => {
    const centre = centres[i] ?? 0;
    const freeTo = (centres[i + 1] ?? width + radius) - radius;
    let labelSide: MarkPlacement['labelSide'] = null;
    if (centre + radius + labelWidth <= freeTo) labelSide = 'after';
    else if (centre - radius - labelWidth >= freeFrom) labelSide = 'before';

    const left = centre - radius - (labelSide === 'before' ? labelWidth : 0);
    freeFrom = centre + radius + (labelSide === 'after' ? labelWidth : 0);
    return { centre, labelSide, left, right: freeFrom };
  });
}
