/**
 * The batches and clears of one simulated device. The history records one operation per film, so the checkers treat each film as a
 * single write. The device retries a batch with an unknown outcome at any later time, through any gateway. It also repeats batches
 * that were already acknowledged, which must then have no effect.
 */
import type { Observable, Subscription } from 'rxjs';
import type { CallContext, NewItem, TriptychError } from '@app/contracts';
import type { HistoryRecorder, Operation, Violation, WriteOperation } from '@app/history';
import { type ClearReply, type PendingBatch, UncertainBatch, type WriteAllReply, type WriteAllRequest } from '@app/list-store';
import { favorites } from '@app/store/testing';
import type { SeededRandom } from '@app/time';
import { between } from './fault.js';
import { LATE_COMMIT_MS, LOSES_COMMITS, LOST_COMMIT_TIMEOUT_MS, type Gateway } from './gateway.js';
import { resumed } from './restored-history.js';
import type { ListProfile, SeedProfile } from './seed-profile.js';

export interface BatchWorld {
  readonly random: SeededRandom;
  readonly profile: SeedProfile;
  readonly clients: readonly Gateway[];
  readonly history: HistoryRecorder;
  readonly isHarming: boolean;
  /** The names of the regions that have been destroyed. */
  readonly lostRegions?: readonly string[];
  after(delayMs: number, task: () => void): void;
  context(timeoutMs: number): CallContext;
  count(what: string): void;
  report(rule: Violation['rule'], what: string): void;
}

/** What a batch needs from its device. */
export interface BatchDevice {
  readonly session: () => string;
  readonly nextValue: () => Uint8Array;
  readonly token: (user: string) => { seen?: Uint8Array };
  /** Stores a session token. Returns whether the response covers everything that the session had seen. */
  readonly updateToken: (user: string, seen: Uint8Array, tokenAhead: boolean) => boolean;
  readonly finish: (operation: WriteOperation, outcome: Operation['outcome'], keptToken: boolean) => void;
  /** Sends a request through any gateway, with the device's deadline. The device may disconnect, and then continues on its own. */
  readonly send: (user: string, call: (gateway: Gateway, context: CallContext) => Subscription) => void;
  readonly carryOn: (list: ListProfile, isAcknowledged: boolean) => void;
}

interface Batch {
  readonly list: ListProfile;
  /** A clear has neither adds nor removals. */
  readonly request: WriteAllRequest;
  readonly operations: readonly WriteOperation[];
}

const CLEAR_SHARE = 0.25;
const RETRY_SHARE = 0.4;
const REPEAT_SHARE = 0.15;
const LOST_COMMIT_SHARE = 0.15;
const LATE_COMMIT_SHARE = 0.5;
const REMEMBERED = 8;

export class DeviceBatches {
  #unfinished: Batch[] = [];
  /** Acknowledged batches, with the retry token of their first failure. */
  #repeatable: Batch[] = [];
  #isRestored = false;

  constructor(
    private world: BatchWorld,
    private readonly device: BatchDevice,
  ) {}

  /** Continues in a restored cluster. A token may start a new operation there, so each token is used only once. */
  moveTo(world: BatchWorld): void {
    this.world = world;
    this.#isRestored = true;
    this.#repeatable = [];
    this.#unfinished = this.#unfinished.map((batch) => ({
      ...batch,
      operations: batch.operations.map((operation) => resumed(operation, world.history)),
    }));
  }

  /** Retries the oldest batch of unknown outcome that has an operation of this kind, or of any kind. Returns false if none has. */
  retry(kind?: 'remove'): boolean {
    const batch = this.#unfinished.find(({ operations }) => operations.some((each) => kind === undefined || each.kind === kind));
    if (batch === undefined) return false;
    this.world.count(`${nameOf(batch)} retried`);
    this.#send(batch);
    return true;
  }

  act(list: ListProfile): void {
    const { random, profile } = this.world;
    // The search for a linear order grows exponentially with the number of open operations, so such a list gets few of them.
    const isLinearizable = list.writes.includes('LINEARIZABLE');
    const maxFilms = isLinearizable ? 2 : Infinity;
    if ((random.fraction() < RETRY_SHARE || isLinearizable) && this.retry()) return;
    if (this.#repeatable.length > 0 && random.fraction() < REPEAT_SHARE) {
      const batch = random.pick(this.#repeatable);
      if (!this.#mayBeginAnew(batch)) {
        this.world.count(`${nameOf(batch)} repeated after its acknowledgement`);
        return this.#send(batch);
      }
    }
    // A value that is never removed is checked as a register, which is stricter.
    const removable = profile.habits.removes === 'never' ? [] : profile.isSet ? profile.films.slice(0, 1) : profile.films;
    if (removable.length === profile.films.length && removable.length <= maxFilms && random.fraction() < CLEAR_SHARE)
      return this.#begin(list, [], profile.films, true);
    const films = profile.films.map((film) => ({ film, rank: random.fraction() })).sort((a, b) => a.rank - b.rank);
    const chosen = films.slice(0, Math.min(maxFilms, 1 + random.below(films.length))).map(({ film }) => film);
    const remove = chosen.filter((film) => removable.includes(film) && random.fraction() < 0.4);
    const add = chosen.filter((film) => !remove.includes(film)).map((item) => ({ item, value: this.device.nextValue() }));
    this.#begin(list, add, remove, false);
  }

  #begin(list: ListProfile, add: readonly NewItem[], remove: readonly string[], isClear: boolean): void {
    const { random, history, profile } = this.world;
    const level = random.pick(list.writes);
    const common = { session: this.device.session(), user: list.user, level };
    const operations = [
      ...remove.map((film) => history.beginWrite({ ...common, kind: 'remove', film })),
      ...add.map(({ item: film, value }) =>
        history.beginWrite({ ...common, kind: 'add', film, ...(profile.isSet && { value: Buffer.from(value).toString() }) }),
      ),
    ];
    this.#send({ list, operations, request: { ...favorites(list.user), level, ...(!isClear && { add, remove }) } });
  }

  #send(batch: Batch): void {
    const { world, device } = this;
    const { list, request, operations } = batch;
    const isRepeated = this.#repeatable.includes(batch);
    this.#unfinished = this.#unfinished.filter((other) => other !== batch);
    const losesCommit = world.random.fraction() < Math.max(LOST_COMMIT_SHARE, world.profile.habits.delaysCommit);
    const ended = (outcome: Operation['outcome'], keptToken = false, rejected: readonly string[] = []): void => {
      world.count(`${nameOf(batch)}: ${outcome}`);
      for (const operation of operations)
        device.finish(operation, rejected.includes(operation.film) ? 'refused' : outcome, keptToken);
      device.carryOn(list, outcome === 'acknowledged');
    };
    device.send(list.user, (gateway, ordinary) => {
      for (const operation of operations) world.history.sentTo(operation, gateway.region);
      const context = losesCommit ? { ...world.context(LOST_COMMIT_TIMEOUT_MS), traceId: LOSES_COMMITS } : ordinary;
      return call(gateway, { ...request, ...device.token(list.user) }, context).subscribe({
        next: (reply) => {
          if ('results' in reply) this.#checkOrder(reply, batch);
          if (request.pending !== undefined && !isRepeated && !this.#isRestored)
            this.#repeatable = [...this.#repeatable.slice(1 - REMEMBERED), batch];
          const rejected = request.add?.filter((_, at) => 'results' in reply && reply.results[at]!.result === 'rejected');
          const keptToken = device.updateToken(list.user, reply.seen, reply.achieved.tokenAhead === true);
          ended(
            'acknowledged',
            keptToken,
            rejected?.map(({ item }) => item),
          );
        },
        error: (error: TriptychError) => {
          if (!(error instanceof UncertainBatch)) return ended('refused');
          if (error.seen !== undefined) device.updateToken(list.user, error.seen, false);
          if (!isRepeated) this.#unfinished.push(withPending(batch, error.pending));
          if (losesCommit && !this.#isRestored && world.random.fraction() < LATE_COMMIT_SHARE)
            this.#commitLate(gateway, withPending(batch, error.pending));
          ended('unknown');
        },
      });
    });
  }

  /** A token whose basis was lost with a region starts a new operation each time it is sent (G5). A clear never does. */
  #mayBeginAnew({ request, operations }: Batch): boolean {
    const { lostRegions = [] } = this.world;
    return request.add !== undefined && lostRegions.some((region) => operations[0]!.regions?.includes(region));
  }

  /** Delivers a delayed attempt. The device never learns of it. */
  #commitLate(gateway: Gateway, batch: Batch): void {
    const { world } = this;
    world.after(between(world.random, LATE_COMMIT_MS), () => {
      if (!world.isHarming || this.#mayBeginAnew(batch)) return;
      world.count(`${nameOf(batch)} arrived late`);
      call(gateway, batch.request, world.context(2_000)).subscribe({ error: () => undefined });
    });
  }

  #checkOrder({ results }: WriteAllReply, { operations }: Batch): void {
    const positions = results.flatMap((each) => (each.result === 'added' ? each.item.position : []));
    if (positions.join() !== positions.toSorted().join())
      this.world.report('order-differs', `the batch of ${operations[0]!.id} has the positions ${positions.join()}`);
  }
}

const nameOf = ({ request }: Batch): string => (request.add === undefined ? 'clear' : 'batch');

const withPending = (batch: Batch, pending: PendingBatch): Batch => ({ ...batch, request: { ...batch.request, pending } });

const call = ({ store }: Gateway, request: WriteAllRequest, context: CallContext): Observable<WriteAllReply | ClearReply> =>
  request.add === undefined ? store.clear(request, context) : store.writeAll(request, context);
