/** The simulator in a web worker. Its jobs run one at a time, in order. */
import { Refusal } from '../api/client';
import type { Job, JobResult } from './worker';

type PendingCall = { resolve: (value: never) => void; reject: (error: Error) => void };

export class EngineWorker {
  #worker = new Worker(new URL('./worker.ts', import.meta.url), { type: 'module' });
  #pending = new Map<number, PendingCall>();
  #nextId = 1;

  constructor() {
    this.#worker.addEventListener('message', (event: MessageEvent<JobResult>) => {
      const response = event.data;
      const call = this.#pending.get(response.id);
      this.#pending.delete(response.id);

      if ('error' in response)
        call?.reject(
          new Refusal(409, response.error.code, response.error.symbol, response.error.message, {}),
        );
      else call?.resolve(response.value as never);
    });

    this.#worker.addEventListener('error', (event) => {
      for (const call of this.#pending.values())
        call.reject(
          new Error(
            `The simulator could not be loaded${event.message ? `: ${event.message}` : ''}.`,
          ),
        );
      this.#pending.clear();
    });
  }

  call<T>(job: Job): Promise<T> {
    const id = this.#nextId++;
    return new Promise<T>((resolve, reject) => {
      this.#pending.set(id, { resolve, reject });
      this.#worker.postMessage({ id, job });
    });
  }

  terminate(): void {
    this.#worker.terminate();
  }
}
