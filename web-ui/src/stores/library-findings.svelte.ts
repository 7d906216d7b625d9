/** The rules of the Resource API that the cluster's libraries have broken (`GET /dll/findings`). */
import { createSubscriber } from 'svelte/reactivity';
import type { components } from '../../generated/openapi';
import { get } from '../api/client';

export type LibraryFinding = components['schemas']['FindingView'];
const POLL_MS = 5000;

class LibraryFindings {
  #findings = $state.raw<readonly LibraryFinding[]>([]);
  #subscribe = createSubscriber(() => {
    const timer = setInterval(() => void this.#load(), POLL_MS);
    void this.#load();
    return () => clearInterval(timer);
  });

  /** The findings are polled for as long as an effect or a component reads this property. */
  get all(): readonly LibraryFinding[] {
    this.#subscribe();
    return this.#findings;
  }

  /** Without slow calls, which any library has on a busy computer. */
  get serious(): LibraryFinding[] {
    return this.all.filter(({ Kind }) => Kind !== 'SlowCall');
  }

  /** A finding without a type applies to every type of its library. */
  ofType(type: { Name: string; DllName: string }): LibraryFinding[] {
    return this.all.filter(
      ({ ResourceType, DllName }) =>
        ResourceType === type.Name || (ResourceType === '' && DllName === type.DllName),
    );
  }

  async #load(): Promise<void> {
    // If the request fails, keep the last findings. They describe past events, so they remain true.
    const findings = await get('/dll/findings').catch(() => null);
    if (Array.isArray(findings)) this.#findings = findings as LibraryFinding[];
  }
}

export const libraryFindings = new LibraryFindings();
