/** The calls of the load generator, which is a separate process so that the drill cannot block its event loop. */
import type { Operation } from '@app/history';
import { CommandError } from '@app/terminal';
import type { ContentChecks } from './finding.js';
import type { Stall } from './stall-detector.js';
import type { LiveBatch } from './live-figures.js';
import type { LoadPlan } from './load-plan.js';
import type { ClaimedAnswer, Sample } from './sample.js';
import type { WatcherFigures } from './watchers.js';

/** The cluster rejected a write that fills a list, or did not respond to it. */
export class FillFailed extends CommandError {}

export interface GeneratorCalls {
  /** Sets the plan and fills each list with `listSize` films. Rejects with `FillFailed` if it cannot. */
  prepare(plan: LoadPlan): Promise<{ readonly lists: number; readonly films: number }>;
  peak(options: { readonly inFlight: number; readonly durationMs: number }): Promise<{ readonly perSecond: number }>;
  /** @param startMs the time from which arrivals are scheduled, on the machine's clock; default: now */
  run(startMs?: number): Promise<RunRecord>;
  /** Ends the load early. `run` then resolves once the operations in flight have ended. */
  stop(): Promise<void>;
  /** Reads every list through every gateway. A list is null if it cannot be read within ten seconds. */
  readLists(level: 'QUORUM' | 'ONE'): Promise<readonly ListsByGateway[]>;
  /** Makes `readLists` skip the gateways of these zones, which are down. */
  omitZones(zones: readonly number[]): Promise<void>;
  /** Reads every list at QUORUM through one gateway, for the history. This is gentle enough to run under load. */
  sweep(gateway: number): Promise<void>;
  /** Returns all operations since `prepare`, including the QUORUM reads of `readLists`. */
  history(): Promise<readonly Operation[]>;
  /** Follows the writes of custom routes a last time, and returns what the checks of content found. Call it after `readLists`. */
  checks(): Promise<ContentChecks>;
}

export interface RunRecord {
  readonly startMs: number;
  readonly samples: readonly Sample[];
  readonly claims: readonly ClaimedAnswer[];
  readonly stalls: readonly Stall[];
  /** Fraction of the run in which the event loop of the busiest generator was not idle. */
  readonly busyShare: number;
  readonly watchers: WatcherFigures | null;
}

export interface ListsByGateway {
  readonly user: string;
  readonly films: readonly (readonly string[] | null)[];
}

export type ToGenerator = { readonly call: number; readonly name: keyof GeneratorCalls; readonly argument: unknown };
export type FromGenerator =
  | { readonly call: number; readonly answer: unknown }
  | { readonly call: number; readonly error: string; readonly isExpected?: true; readonly reasonCode?: 'fill-failed' }
  | { readonly live: readonly LiveBatch[] };
