/** Values in milliseconds, shown and typed in a larger unit. */

export const UNIT_MS = { ms: 1, s: 1000, min: 60_000, h: 3_600_000 } as const;
export type DurationUnit = keyof typeof UNIT_MS;
export const DURATION_UNITS = Object.keys(UNIT_MS) as DurationUnit[];

/** The largest unit in which the value is a whole number. */
export function naturalUnit(ms: string): DurationUnit {
  const isWhole = (unit: DurationUnit) => /^[1-9]\d*$/.test(ms) && Number(ms) % UNIT_MS[unit] === 0;
  return DURATION_UNITS.findLast(isWhole) ?? 'ms';
}

/** Text that is not a number is unchanged, here and in `toMs`, so that the cluster rejects it. */
export const fromMs = (ms: string, unit: DurationUnit): string =>
  /^\d+$/.test(ms) ? String(Number((Number(ms) / UNIT_MS[unit]).toFixed(7))) : ms;

export const toMs = (text: string, unit: DurationUnit): string =>
  unit !== 'ms' && /^\s*(\d+\.?\d*|\.\d+)\s*$/.test(text)
    ? String(Math.round(Number(text) * UNIT_MS[unit]))
    : text;
