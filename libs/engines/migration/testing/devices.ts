/**
 * Simulated devices that add, remove, clear and read films through random gateways, and record a history. Each sends one request at a
 * time.
 */
import type { CallContext } from '@app/contracts';
import { HistoryRecorder, type Operation } from '@app/history';
import type { ListStore, ListStoreRequest, RowReply } from '@app/list-store';
import type { SeededRandom, SimClock } from '@app/time';
import type { Observable } from 'rxjs';

export const KEY = { table: 'favorites', row: 'ann' };
const FILMS = ['a', 'b', 'c', 'd'];
const DEVICES = ['tv', 'phone', 'tablet'];
const PAUSE_MAX_MS = 30;

export class Devices {
  readonly #recorder: HistoryRecorder;
  #isOver = false;

  constructor(
    private readonly clock: SimClock,
    private readonly random: SeededRandom,
    private readonly gateways: readonly ListStore[],
  ) {
    this.#recorder = new HistoryRecorder(() => clock.monotonicMs());
    DEVICES.forEach((device) => this.#next(device, undefined));
  }

  get history(): readonly Operation[] {
    return this.#recorder.operations;
  }

  /** Requests in flight still complete. */
  stop(): void {
    this.#isOver = true;
  }

  #next(session: string, seen: Uint8Array | undefined): void {
    if (this.#isOver) return;
    const { random } = this;
    const gateway = random.pick(this.gateways);
    const again = (now: Uint8Array | undefined): void =>
      void this.clock.after(random.below(PAUSE_MAX_MS), () => this.#next(session, now));
    const common = { session, user: KEY.row, level: 'QUORUM' } as const;
    const rowRequest = { ...KEY, level: 'QUORUM', ...(seen && { seen }) } as const;
    if (random.below(5) === 0) return this.#writeMany(gateway, common, rowRequest, again);
    const operation =
      random.below(2) === 0
        ? this.#recorder.beginRead(common)
        : this.#recorder.beginWrite({ ...common, kind: random.pick(['add', 'remove'] as const), film: random.pick(FILMS) });
    const failed = (): void => {
      this.#recorder.ended(operation, 'unknown');
      again(undefined);
    };
    if (operation.kind === 'read') {
      gateway.list({ ...rowRequest, limit: 100 }, this.#context()).subscribe({
        next: (reply) => {
          operation.films = reply.items.map(({ item }) => item);
          this.#recorder.ended(operation, 'acknowledged');
          again(reply.seen);
        },
        error: failed,
      });
      return;
    }
    const asked =
      operation.kind === 'add' ? ({ kind: 'add', value: Buffer.from(operation.id) } as const) : ({ kind: 'remove' } as const);
    gateway.write({ ...rowRequest, item: operation.film, operation: asked }, this.#context()).subscribe({
      next: (reply) => {
        this.#recorder.ended(operation, 'acknowledged');
        again(reply.seen);
      },
      error: failed,
    });
  }

  /** Sends a batch or a clear, and records it as concurrent writes of its films. Each film has its own session in the history. */
  #writeMany(
    gateway: ListStore,
    common: Pick<Operation, 'session' | 'user' | 'level'>,
    rowRequest: ListStoreRequest,
    again: (seen: Uint8Array | undefined) => void,
  ): void {
    const { random } = this;
    const isClear = random.below(4) === 0;
    const writes = FILMS.filter((_, at) => isClear || at === 0 || random.below(2) === 0).map((film) => {
      const kind = isClear ? 'remove' : random.pick(['add', 'remove'] as const);
      return this.#recorder.beginWrite({ ...common, session: `${common.session}/${film}`, kind, film });
    });
    const add = writes.filter(({ kind }) => kind === 'add').map(({ film, id }) => ({ item: film, value: Buffer.from(id) }));
    const remove = writes.filter(({ kind }) => kind === 'remove').map(({ film }) => film);
    const end = (outcome: Operation['outcome'], seen?: Uint8Array): void => {
      for (const write of writes) this.#recorder.ended(write, outcome);
      again(seen);
    };
    const reply$: Observable<RowReply> = isClear
      ? gateway.clear(rowRequest, this.#context())
      : gateway.writeAll({ ...rowRequest, add, remove }, this.#context());
    reply$.subscribe({ next: ({ seen }) => end('acknowledged', seen), error: () => end('unknown') });
  }

  #context(): CallContext {
    return {
      deadlineMs: this.clock.monotonicMs() + 2_000,
      traceId: 't',
      priority: 'write',
      principal: { kind: 'device', name: 'ann' },
    };
  }
}
