/** Reactive holder for data that snapshots do not include and that a panel fetches on demand. */
import { errorText } from './error-text';
import { get, Refusal } from './client';

export class Fetched<T> {
  value = $state.raw<T | null>(null);
  /** The error message of the last request. */
  problem = $state<string | null>(null);
  /** The service does not know this path. */
  isUnsupported = $state(false);
  #path = '';
  #latestRequest = 0;

  /**
   * Fetches `path`. The old value is cleared at once if the path changed, and otherwise kept until
   * the response.
   */
  async load(path: string): Promise<void> {
    const request = ++this.#latestRequest;
    if (path !== this.#path) {
      this.value = null;
      this.problem = null;
      this.isUnsupported = false;
    }
    this.#path = path;

    try {
      const value = (await get(path)) as T;
      if (request !== this.#latestRequest) return;
      this.value = value;
      this.isUnsupported = false;
      this.problem = null;
    } catch (error) {
      if (request !== this.#latestRequest) return;
      this.isUnsupported =
        error instanceof Refusal && (error.status === 404 || error.status === 405);
      this.problem = errorText(error);
    }
  }
}
