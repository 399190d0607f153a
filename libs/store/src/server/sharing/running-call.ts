/** What a call holds from when its queue (fair-queue.ts) begins it. Every request passes here, so it avoids RxJS's slower paths. */
import { Observable, Subscriber, Subscription } from 'rxjs';
import { type CallKind, costOfValues } from './call-costs.js';
import type { CostWindow } from './cost-window.js';

const PREPARED_MAX = 64;

/** What the responses of a row's calls leave behind. */
export interface RowResults {
  /** The shares of PREPAREs whose COMMIT has not arrived. A COMMIT takes the last, so released shares come first. */
  readonly prepared: Share[];
  /** The cost of the values in the last reply, which is assumed for the next one. */
  valuesCost: number;
}

/** Passes an observer that is also a Subscription, such as a wire call, straight to `start`. That saves 13 function calls. */
export class DirectObservable<T> extends Observable<T> {
  constructor(private readonly start: (subscriber: Subscriber<T>) => void) {
    super(start);
  }

  override subscribe(...args: unknown[]): Subscription {
    if (!(args[0] instanceof Subscription)) return super.subscribe(...(args as Parameters<Observable<T>['subscribe']>));
    this.start(args[0] as Subscriber<T>);
    return args[0];
  }
}

/** The part of both windows that one call holds. */
export class Share {
  readonly #rowPeriod: number;
  readonly #queuePeriod: number;
  #isReleased = false;

  constructor(
    readonly cost: number,
    private readonly row: CostWindow,
    private readonly queue: CostWindow | null,
  ) {
    this.#rowPeriod = row.take(cost);
    this.#queuePeriod = queue?.take(cost) ?? 0;
  }

  release(isInSameRound: boolean): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    const spent = isInSameRound ? this.cost : 0;
    this.row.release(this.cost, this.#rowPeriod, spent);
    this.queue?.release(this.cost, this.#queuePeriod, spent);
  }
}

/**
 * Releases a call's share at its first response. The share of a cancelled call is left to expire, because the replicas are still
 * working on it.
 */
export class RunningCall<T> extends Subscriber<T> {
  isBeginning = true;

  constructor(
    private readonly caller: Subscriber<T>,
    private readonly step: CallKind<never>['step'],
    private readonly row: RowResults,
    private share: Share | null,
  ) {
    super();
  }

  override next(reply: T): void {
    const { share, step, row } = this;
    this.share = null;
    if (share !== null && step === 'prepare' && (reply as { delta?: unknown }).delta !== null) {
      if ((reply as { found?: unknown }).found === undefined) row.prepared.push(share);
      else {
        // A write whose condition is false has no COMMIT, so its share would block the row until it expires.
        share.release(this.isBeginning);
        row.prepared.unshift(share);
      }
      if (row.prepared.length > PREPARED_MAX) row.prepared.shift();
    } else if (share !== null) {
      if (step === 'read' || step === 'watch') row.valuesCost = costOfValues(reply as object);
      share.release(this.isBeginning);
    }
    this.caller.next(reply);
  }

  override error(error: unknown): void {
    this.share?.release(this.isBeginning);
    this.share = null;
    this.caller.error(error);
  }

  override complete(): void {
    this.caller.complete();
  }
}
