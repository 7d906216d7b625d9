/**
 * What the simulator answers to a question about a cluster (`wolfden_analysis::forecast`). The page
 * only draws it.
 */
import type { SimulatorSchemas } from '../api/types';

export type Forecast = SimulatorSchemas['Forecast'];

export type GroupForecast = SimulatorSchemas['GroupForecast'];

/**
 * The outage in one run. It starts `StartMs` after the question; `LengthMs` is null if it does not
 * end.
 */
export type OutageSample = SimulatorSchemas['OutageSample'];

/** A forecast against the incident that it was about. */
export type Verdict = SimulatorSchemas['Verdict'];

/** Whether the cluster survives the death of each member. */
export type Tolerance = SimulatorSchemas['Tolerance'];
