/** Measures the parts of the stage, and slides those that have moved to another node. */
import { animationMs } from '../stores/appearance.svelte';
import type { Box, Boxes } from './wires';

/** As `--move` and `--ease` in app.css. */
const SLIDE = { duration: 420, easing: 'cubic-bezier(0.3, 0.7, 0.2, 1)' };

/** In rem. Offsets ignore the transform of an element that is still sliding. */
function boxOf(element: HTMLElement, stage: HTMLElement, remPx: number): Box {
  let [left, top] = [element.offsetLeft, element.offsetTop];
  let parent = element.offsetParent;
  while (parent instanceof HTMLElement && parent !== stage) {
    left += parent.offsetLeft + parent.clientLeft;
    top += parent.offsetTop + parent.clientTop;
    parent = parent.offsetParent;
  }
  return {
    left: left / remPx,
    top: top / remPx,
    right: (left + element.offsetWidth) / remPx,
    bottom: (top + element.offsetHeight) / remPx,
  };
}

/**
 * Measures the elements with a `data-box`. One with `data-slides`, which names its node, slides from
 * where the element with the same `data-slide-key` or `data-box` was last seen on another node.
 */
export class StageMeasurer {
  #places = new Map<string, { node: string; box: Box }>();

  measure(stage: HTMLElement, remPx: number): Boxes {
    const boxes = new Map<string, Box>();
    const seen = new Set<string>();
    for (const element of stage.querySelectorAll<HTMLElement>('[data-box]')) {
      const { box: name = '', slideKey: key = name, slides: node } = element.dataset;
      const box = boxOf(element, stage, remPx);
      boxes.set(name, box);
      // A role that runs twice has two tiles.
      if (node === undefined || seen.has(key)) continue;

      const before = this.#places.get(key);
      seen.add(key);
      this.#places.set(key, { node, box });
      if (before === undefined || before.node === node || document.hidden) continue;

      const from = `${before.box.left - box.left}rem ${before.box.top - box.top}rem`;
      const duration = animationMs(SLIDE.duration);
      element.animate({ translate: [from, '0 0'] }, { ...SLIDE, duration });
    }
    return boxes;
  }
}
