/** Whether the simulator can be fetched. A build may lack it, and `cargo demo` serves the page while it is still compiling it. */

const RETRY_MS = 2000;

class Presence {
  /** It is nearly always there, so buttons do not wait for the answer. */
  state = $state<'there' | 'coming' | 'missing'>('there');
  isThere = $derived(this.state === 'there');

  async watch(): Promise<void> {
    const answer = await fetch('engine.wasm', { method: 'HEAD' }).catch(() => null);
    if (answer !== null) this.state = answer.status === 503 ? 'coming' : answer.status === 404 ? 'missing' : 'there';
    if (this.state === 'coming') setTimeout(() => void this.watch(), RETRY_MS);
  }
}

export const simulator = new Presence();
