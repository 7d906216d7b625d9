/** Whether the simulator can be fetched. A page that was built by npm alone lacks it. */

class Presence {
  /** It is nearly always there, so buttons do not wait for the answer. */
  isThere = $state(true);

  async probe(): Promise<void> {
    const answer = await fetch('engine.wasm', { method: 'HEAD' }).catch(() => null);
    this.isThere = answer?.status !== 404;
  }
}

export const simulator = new Presence();
