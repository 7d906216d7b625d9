/**
 * Keeps the keyboard's place when the focused button is removed, as "Kill n1" is once n1 is down.
 */
import type { Attachment } from 'svelte/attachments';

const FOCUSABLE = 'button:not(:disabled), a[href]';

/** Moves the focus to the first control in the removed element's nearest remaining ancestor. */
export const keepFocus: Attachment<HTMLElement> = (root) => {
  /** The element that the keyboard focused last, and its ancestors. */
  let path: HTMLElement[] = [];
  const remember = (event: FocusEvent) => {
    const elements = event.composedPath().filter((target) => target instanceof HTMLElement);
    path = elements[0]?.matches(':focus-visible') ? elements : [];
  };

  const observer = new MutationObserver(() => {
    if (path[0]?.isConnected !== false) return;
    const ancestors = path.filter((element) => root.contains(element));
    path = [];

    const controls = ancestors.flatMap((ancestor) => [
      ...ancestor.querySelectorAll<HTMLElement>(FOCUSABLE),
    ]);
    // A hidden control cannot take the focus, so try each control until one does.
    for (const control of controls) {
      if (document.activeElement !== document.body) return;
      control.focus({ preventScroll: true });
    }
  });

  root.addEventListener('focusin', remember);
  observer.observe(root, { childList: true, subtree: true });
  return () => {
    root.removeEventListener('focusin', remember);
    observer.disconnect();
  };
};
