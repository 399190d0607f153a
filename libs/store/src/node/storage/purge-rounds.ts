/**
 * Removes deleted items from a node's files within a time limit, however few writes the node receives. Each round discards the hints
 * for deleted items, takes a checkpoint and rewrites the table. Two checkpoints and the log between them are kept, so an item is
 * gone from the files after the second round that follows its deletion.
 *
 * Two checkpoints in one round would be faster. They would also trim the whole log, including what no backup has copied yet.
 */
import { PURGE_WITHIN_MS } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import type { StorageEngine } from '../../ports/storage-engine.js';
import { rethrowViolation } from '../store-error.js';

/** What a node remembers across restarts. Times are in ms since 1970. */
export interface PurgeHistory {
  /** When the node first ran with purges. */
  readonly sinceMs: number;
  /** The latest rounds, oldest first. */
  readonly rounds: readonly { readonly beganAtMs: number; readonly lsn: number }[];
}

export interface PurgeState {
  /** The files hold nothing that was deleted before this time, in ms since 1970. Null until two rounds have run. */
  readonly purgedBeforeMs: number | null;
  readonly withinMs: number;
  readonly isOverdue: boolean;
  /** Why the last round failed, or null. */
  readonly failure: string | null;
}

export interface PurgePorts {
  readonly engine: Pick<StorageEngine, 'purge' | 'trimmedLsn' | 'durableLsn'>;
  readonly clock: Clock;
  readonly discardHints: (done: () => void) => void;
  readonly history: PurgeHistory | null;
  /** May throw. */
  readonly save: (history: PurgeHistory) => void;
  /** From 0 to 1. It differs between nodes, so that the replicas of a row do not keep purging at the same time. */
  readonly stagger: number;
}

/** Leaves a starting node time to receive its settings, and to catch up. */
const FIRST_LOOK_MS = 60_000;
/** The wall clock may jump, and timers do not count the time for which a machine is suspended. */
const LOOK_EVERY_MAX_MS = 3_600_000;
const ROUNDS_KEPT = 3;

export class PurgeRounds {
  #history: PurgeHistory;
  #isSaved: boolean;
  #withinMs = PURGE_WITHIN_MS;
  #failure: string | null = null;
  #phase: 'waiting' | 'running' | 'stopped' = 'waiting';
  #roundStartMs = 0;
  #cancelTimer: Cancel = () => {};

  constructor(private readonly ports: PurgePorts) {
    const { history, engine, clock } = ports;
    const rounds = history?.rounds.filter(({ lsn }) => lsn <= engine.durableLsn) ?? [];
    this.#history = { sinceMs: history?.sinceMs ?? clock.wallMs(), rounds };
    this.#isSaved = history !== null;
    this.#lookIn(FIRST_LOOK_MS);
  }

  /** Sets the time limit, in ms. */
  setLimit(withinMs: number): void {
    if (withinMs === this.#withinMs) return;
    this.#withinMs = withinMs;
    if (this.#phase === 'waiting') this.#lookIn(0);
  }

  state(): PurgeState {
    const purgedBeforeMs = this.#purgedBeforeMs;
    const isOverdue = this.ports.clock.wallMs() - (purgedBeforeMs ?? this.#history.sinceMs) > this.#withinMs;
    return { purgedBeforeMs, withinMs: this.#withinMs, isOverdue, failure: this.#failure };
  }

  /** The running round's lag, for the scheduler. A round has a twentieth of the limit, and may yield to clients for half of that. */
  readonly lag = (): number =>
    this.#phase === 'running' ? (this.ports.clock.monotonicMs() - this.#roundStartMs) / (this.#withinMs / 40) : 0;

  stop(): void {
    this.#phase = 'stopped';
    this.#cancelTimer();
  }

  /** A round that is dated in the future proves nothing about later deletions. */
  get #purgedBeforeMs(): number | null {
    const { engine, clock } = this.ports;
    const done = this.#history.rounds.findLast(
      ({ lsn, beganAtMs }) => lsn <= (engine.trimmedLsn ?? 0) && beganAtMs <= clock.wallMs(),
    );
    return done?.beganAtMs ?? null;
  }

  /** Two intervals leave at least a tenth of the limit for the rounds themselves. */
  get #intervalMs(): number {
    return this.#withinMs * (0.35 + 0.1 * this.ports.stagger);
  }

  #lookIn(delayMs: number): void {
    this.#cancelTimer();
    this.#cancelTimer = this.ports.clock.after(Math.min(delayMs, LOOK_EVERY_MAX_MS), () => this.#look());
  }

  #look(): void {
    const nowMs = this.ports.clock.wallMs();
    if (!this.#isSaved || this.#history.sinceMs > nowMs) this.#remember({ ...this.#history, sinceMs: nowMs });
    const { sinceMs, rounds } = this.#history;
    const lastMs = rounds.at(-1)?.beganAtMs ?? sinceMs;
    const intervalMs = this.#intervalMs;
    // After a late round, the next one follows sooner.
    const catchUpMs = Math.max((this.#purgedBeforeMs ?? sinceMs) + 2 * intervalMs, lastMs + intervalMs / 10);
    const dueMs = Math.min(lastMs + intervalMs, catchUpMs);
    if (nowMs < dueMs && nowMs >= lastMs) return this.#lookIn(dueMs - nowMs);
    this.#phase = 'running';
    this.#roundStartMs = this.ports.clock.monotonicMs();
    this.ports.discardHints(() => this.ports.engine.purge?.((outcome) => this.#ended(nowMs, outcome)));
  }

  #ended(beganAtMs: number, outcome: number | Error): void {
    if (this.#phase === 'stopped') return;
    this.#phase = 'waiting';
    this.#failure = outcome instanceof Error ? outcome.message : null;
    if (outcome instanceof Error) return this.#lookIn(this.#intervalMs / 10);
    this.#remember({ ...this.#history, rounds: [...this.#history.rounds, { beganAtMs, lsn: outcome }].slice(-ROUNDS_KEPT) });
    this.#lookIn(0);
  }

  #remember(history: PurgeHistory): void {
    this.#history = history;
    this.#isSaved = true;
    try {
      this.ports.save(history);
    } catch (error) {
      rethrowViolation(error);
      this.#failure = (error as Error).message;
    }
  }
}
