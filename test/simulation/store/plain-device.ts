/**
 * A device that ignores all tokens, as curl and generated clients do. It has a list of its own, and adds and removes one film in
 * turn. After it abandons a write, it may repeat the write through another gateway. One request timeout later it does the
 * opposite, and then leaves that film alone, so that no further write can hide a late one. If the cluster decides conditional writes,
 * its first attempts have a condition that always holds. The later writes have none, so they do not finish an open decree (F54).
 */
import type { Observable } from 'rxjs';
import { type CallContext, type Operation as StoreOperation, type TriptychError, writeTimeoutMs } from '@app/contracts';
import type { Operation, WriteOperation } from '@app/history';
import { favorites } from '@app/store/testing';
import type { BatchWorld } from './batches.js';
import { shownOf } from './device.js';
import { between } from './fault.js';
import { REQUEST_TIMEOUT_MS } from './final-checks.js';
import type { Gateway } from './gateway.js';

type Kind = Exclude<WriteOperation['kind'], 'update'>;

const FILMS = ['p1', 'p2', 'p3', 'p4', 'p5', 'p6'];
const PAUSE_MS: readonly [number, number] = [0, 900];
const SHORT_DEADLINE_MS: readonly [number, number] = [1, 150];
/** When a device closes its connection. If the gateway never learns of it, the guarantee assumes at least 500 ms. */
const CLOSES_AFTER_MS = [
  [0, 6],
  [6, 500],
  [500, 3_000],
] as const;
const CLOSE_LOST_AFTER_MS: readonly [number, number] = [500, 3_000];

export class PlainDevice {
  #filmIndex = 0;
  #isPresent = false;
  #lastValue = 0;

  constructor(
    private readonly world: BatchWorld,
    private readonly user: string,
  ) {}

  /** In a table with sloppy quorums, QUORUM guarantees no more than ONE. */
  get #level(): 'ONE' | 'QUORUM' {
    return this.world.profile.isSloppy ? 'ONE' : 'QUORUM';
  }

  scheduleNext(): void {
    const { world } = this;
    world.after(between(world.random, PAUSE_MS), () => {
      if (!world.isHarming) return;
      const chance = world.random.fraction();
      if (chance < 0.2) this.#read(() => this.scheduleNext());
      else if (chance < 0.25 && this.#isPresent && !world.profile.isSet) this.#act('move');
      else this.#act(this.#isPresent && !(world.profile.isSet && chance < 0.6) ? 'remove' : 'add');
    });
  }

  #act(kind: Kind): void {
    const { world } = this;
    const film = FILMS[this.#filmIndex % FILMS.length]!;
    this.#write(kind, film, world.profile.hasConditions === true, (outcome) => {
      if (outcome === 'acknowledged') this.#isPresent = kind !== 'remove';
      if (outcome === 'unknown') {
        this.#filmIndex++;
        this.#isPresent = false;
        const reverse = kind === 'remove' || (world.profile.isSet && world.random.fraction() < 0.5) ? 'add' : 'remove';
        const later = (): void =>
          world.after(
            REQUEST_TIMEOUT_MS +
              between(
                world.random,
                world.random.pick([
                  [0.01, 1],
                  [1, 2_000],
                ]),
              ),
            () => this.#insist(reverse, film, () => {}),
          );
        if (world.random.fraction() < 0.5) this.#insist(kind, film, later);
        else later();
      }
      this.scheduleNext();
    });
  }

  /** Sends a write, as a new operation each time, until one is acknowledged or three have failed. */
  #insist(kind: Kind, film: string, then: () => void, triesLeft = 3): void {
    if (!this.world.isHarming) return;
    this.#write(kind, film, false, (outcome) =>
      outcome === 'acknowledged' || triesLeft === 1 ? then() : this.#insist(kind, film, then, triesLeft - 1),
    );
  }

  #write(kind: Kind, film: string, isConditional: boolean, ended: (outcome: Operation['outcome']) => void): void {
    const { world, user } = this;
    const { random, history, profile } = world;
    const value = `${user}/${++this.#lastValue}`;
    const isBatch = kind !== 'move' && profile.writesBatches && random.fraction() < 0.4;
    const isClear = isBatch && kind === 'remove' && random.fraction() < 0.1;
    const recorded = (isClear ? FILMS : [film]).map((each) =>
      history.beginWrite({
        kind,
        session: user,
        user,
        film: each,
        level: this.#level,
        ...(profile.isSet && kind === 'add' && { value }),
      }),
    );
    const row = { ...favorites(user), level: this.#level };
    const item = { item: film, value: Buffer.from(value) };
    const operations: Record<Kind, StoreOperation> = {
      add: { kind: 'add', value: item.value },
      remove: { kind: 'remove' },
      move: { kind: 'move', placement: 'first' },
    };
    this.#request(
      recorded,
      ({ store }, context): Observable<unknown> => {
        if (isClear) return store.clear(row, context);
        if (isBatch) return store.writeAll({ ...row, ...(kind === 'add' ? { add: [item] } : { remove: [film] }) }, context);
        return store.write(
          { ...row, item: film, operation: operations[kind], ...(isConditional && { condition: () => true }) },
          context,
        );
      },
      (outcome) => {
        world.count(`plain ${isClear ? 'clear' : isBatch ? 'batch' : kind}: ${outcome}`);
        if (outcome === 'unknown') for (const write of recorded) write.settledByMs = write.endMs! + REQUEST_TIMEOUT_MS;
        ended(outcome);
      },
    );
  }

  #read(ended: () => void): void {
    const { world, user } = this;
    const read = world.history.beginRead({ session: user, user, level: this.#level });
    this.#request(
      [read],
      ({ store }, context) => store.list({ ...favorites(user), level: this.#level, limit: 100 }, context),
      (_, reply) => {
        if (reply !== undefined) Object.assign(read, shownOf(reply.items, world.profile));
        ended();
      },
    );
  }

  /** Sends a request through any gateway that is running, and records how it ends for the device. */
  #request<T>(
    recorded: readonly Operation[],
    call: (gateway: Gateway, context: CallContext) => Observable<T>,
    ended: (outcome: Operation['outcome'], reply?: T) => void,
  ): void {
    const { world } = this;
    const { random, history } = world;
    const gateway = random.pick(world.clients.filter(({ isFrozen }) => !isFrozen));
    for (const operation of recorded) history.sentTo(operation, gateway.region);
    let isOver = false;
    const end = (outcome: Operation['outcome'], reply?: T): void => {
      if (isOver) return;
      isOver = true;
      for (const operation of recorded) history.ended(operation, outcome);
      ended(outcome, reply);
    };
    const context = world.context(
      random.fraction() < 0.1 ? between(random, SHORT_DEADLINE_MS) : writeTimeoutMs(REQUEST_TIMEOUT_MS),
    );
    const subscription = call(gateway, context).subscribe({
      next: (reply) => end('acknowledged', reply),
      error: ({ applied }: TriptychError) => end(applied === 'unknown' ? 'unknown' : 'refused'),
    });
    const isCloseLost = random.fraction() < 0.3;
    const closesAfterMs = random.fraction() < 0.05 ? CLOSES_AFTER_MS[0] : random.pick(CLOSES_AFTER_MS.slice(1));
    world.after(between(random, isCloseLost ? CLOSE_LOST_AFTER_MS : closesAfterMs), () => {
      if (isOver) return;
      if (!isCloseLost) gateway.clock.after(0, () => subscription.unsubscribe());
      end('unknown');
    });
  }
}
