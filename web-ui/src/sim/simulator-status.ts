/**
 * Whether the simulator can be fetched. `cargo demo` starts the cluster before the simulator has
 * been compiled.
 */

export type SimulatorStatus = 'ready' | 'compiling' | 'failed' | 'missing';

/**
 * What each HTTP status of a request for engine.wasm means. The body of a 202 or 424 response is
 * the build's output.
 */
const STATUSES: Record<number, SimulatorStatus> = {
  200: 'ready',
  202: 'compiling',
  404: 'missing',
  424: 'failed',
};

export const UNAVAILABLE_TITLES = {
  compiling: 'The simulator is being compiled',
  failed: 'The simulator could not be compiled',
  missing: 'The simulator is not part of this build',
};

/**
 * Undefined for a response that says nothing about the simulator, such as an error from a proxy.
 */
export const simulatorStatus = (response: Response): SimulatorStatus | undefined =>
  STATUSES[response.status];
