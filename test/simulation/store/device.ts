/**
 * A simulated device performs one operation at a time, each through a random gateway. 40% of its pauses last only milliseconds,
 * so that operations of different devices overlap. After a write, it often reads immediately through another zone, which would
 * expose a lost write. Some requests have short deadlines and some are cancelled, which leaves their outcome unknown. See
 * habits.ts for further behavior.
 */
import type {
  CallContext,
  GetReply,
  Item,
  ListReply,
  Operation as StoreOperation,
  Placement,
  TriptychError,
} from '@app/contracts';
import { sameOperation, type PendingWrite, type WriteFailure, type WriteRequest } from '@app/list-store';
import type { Level, Operation, ReadOperation, WriteOperation } from '@app/history';
import { favorites } from '@app/store/testing';
import type { Observable, Subscription } from 'rxjs';
import { objectIn } from '../../../libs/contracts/list-store/testing/field-operations.js';
import { DeviceBatches, type BatchWorld } from './batches.js';
import { asInSessionToken, DeviceTokens, keyOf, type UnfinishedWrite } from './device-tokens.js';
import { between } from './fault.js';
import { LATE_COMMIT_MS, LOSES_COMMITS, LOST_COMMIT_TIMEOUT_MS, type Gateway } from './gateway.js';
import { ORDINARY, type Habits } from './habits.js';
import { resumed } from './restored-history.js';
import type { ListProfile, SeedProfile } from './seed-profile.js';

/** The parts of a simulation that a device uses. */
export interface DeviceWorld extends BatchWorld {
  readonly devices: readonly Device[];
  trace(what: string): void;
}

/** The habits that are probabilities. */
type Chance = Exclude<keyof Habits, 'removes'>;

const TIMEOUT_MS = 2_000;
const IMPATIENT_TIMEOUT_MS: readonly [number, number] = [2, 150];
const IMPATIENT_SHARE = 0.15;
const HANGS_UP_SHARE = 0.02;
const HANGS_UP_AFTER_MS: readonly [number, number] = [0, 6];
const SHORT_PAUSE_MS: readonly [number, number] = [0, 8];
const PAUSE_MS: readonly [number, number] = [100, 2_000];
const BATCH_SHARE = 0.35;
const LATE_COMMIT_SHARE = 0.7;
/** Number of old tokens and old writes that a device can reuse. */
const REMEMBERED = 8;

export class Device {
  #tokens = new DeviceTokens();
  /** Whether this device keeps session tokens. */
  readonly #hasToken: boolean;
  /** Incremented when a new session begins, because the device switches tokens or drops one that no replica covers. */
  #sessionNumber = 0;
  #lastValue = 0;
  #lastTarget: { readonly list: ListProfile; readonly film: string } | null = null;
  readonly #oldTokens: DeviceTokens[] = [];
  readonly #oldWrites: UnfinishedWrite[] = [];
  readonly #batches: DeviceBatches;

  constructor(
    private world: DeviceWorld,
    private readonly name: string,
    /** The gateway of the last write to each list, shared by all devices. Reads prefer another one. */
    private lastWriter: Map<string, Gateway>,
  ) {
    this.#hasToken = world.random.fraction() < 0.8;
    this.#batches = new DeviceBatches(world, {
      session: () => this.#session,
      nextValue: () => this.#nextValue(),
      token: (user) => this.#token(user),
      updateToken: (user, seen, tokenAhead) => this.#updateToken(user, seen, tokenAhead),
      finish: (operation, outcome, keptToken) => this.#finish(operation, operation.level, outcome, keptToken),
      send: (user, call) => {
        const gateway = this.world.random.pick(this.world.clients);
        this.lastWriter.set(user, gateway);
        const subscription = call(gateway, this.#context());
        if (this.world.profile.habits.removes === 'freely') this.#maybeHangUp(subscription);
      },
      carryOn: (list, isAcknowledged) => (isAcknowledged && this.world.isHarming ? this.#readBack(list) : this.scheduleNext()),
    });
  }

  get #session(): string {
    return `${this.name}.${this.#sessionNumber}`;
  }

  /** Continues in a cluster restored from a backup of the first cluster, keeping the device's tokens and unfinished writes. */
  moveTo(world: DeviceWorld, lastWriter: Map<string, Gateway>): void {
    this.world = world;
    this.lastWriter = lastWriter;
    this.#batches.moveTo(world);
    for (const [key, { write, operation }] of this.#tokens.unfinished) {
      if (operation.outcome !== 'unknown' || !operation.session.startsWith(`${this.name}.`)) this.#tokens.unfinished.delete(key);
      else this.#tokens.unfinished.set(key, { write, operation: resumed(operation, world.history) });
    }
    this.scheduleNext();
  }

  /** Retries one write of unknown outcome, however old it is. Returns false if there is none. */
  repeatOne(): boolean {
    const [unfinished] = this.#tokens.unfinished.values();
    if (unfinished !== undefined) this.#retry(unfinished);
    return unfinished !== undefined || this.#batches.retry();
  }

  scheduleNext(): void {
    const { random } = this.world;
    this.world.after(between(random, random.fraction() < 0.4 ? SHORT_PAUSE_MS : PAUSE_MS), () => {
      if (this.world.isHarming) this.#act();
    });
  }

  #act(): void {
    const { random, profile } = this.world;
    const { removes } = profile.habits;
    const remove = [...this.#tokens.unfinished.values()].find(({ operation }) => operation.kind === 'remove');
    if (remove !== undefined && removes === 'until acknowledged') return this.#retry(remove);
    if (removes === 'until acknowledged' && this.#batches.retry('remove')) return;
    this.#maybeChangeTokens();
    if (this.#oldWrites.length > 0 && this.#happens('repeatsOldWrite')) return this.#retry(random.pick(this.#oldWrites));
    if (this.#lastTarget === null || !this.#happens('staysWithFilm')) {
      this.#lastTarget = { list: random.pick(profile.lists), film: random.pick(profile.films) };
    }
    const { list, film } = this.#lastTarget;
    const chance = random.fraction();
    if (chance < 0.4) return this.#read(list);
    const unfinished = this.#tokens.unfinished.get(keyOf(list.user, film));
    if (unfinished !== undefined && this.#happens('retries')) return this.#retry(unfinished);
    if (profile.addsMany && random.fraction() < 0.4) return this.#addAll(list);
    if (profile.writesBatches && random.fraction() < BATCH_SHARE) return this.#batches.act(list);
    const isRemoval = chance >= 0.68 && chance < (profile.habits === ORDINARY ? 0.92 : 0.82) && removes !== 'never';
    // Of a map's items, only the first is removed. The others are checked as registers, which is stricter.
    if (chance < 0.68 || (isRemoval && profile.isSet && film !== profile.films[0]))
      return this.#write(list, film, {
        kind: 'add',
        value: this.#nextValue(),
        ...(random.fraction() < 0.3 && { placement: this.#placement() }),
      });
    if (isRemoval) return this.#write(list, film, { kind: 'remove' });
    return this.#write(list, film, { kind: 'move', placement: this.#placement() });
  }

  /** Draws no number for a habit that the seed lacks, so that adding a habit does not change other seeds. */
  #happens(habit: Chance): boolean {
    const { random, profile } = this.world;
    const happens = profile.habits[habit] > 0 && random.fraction() < profile.habits[habit];
    if (happens) this.world.count(`habit: ${habit}`);
    return happens;
  }

  #maybeChangeTokens(): void {
    const { random, devices } = this.world;
    remember(this.#oldTokens, this.#tokens.copy());
    if (this.#happens('usesStaleTokens')) this.#tokens = random.pick(this.#oldTokens).copy();
    else if (this.#happens('sharesTokens')) this.#tokens = random.pick(devices).#tokens.copy();
    else return;
    if (!this.#hasToken) this.#tokens.sessions.clear();
    this.#sessionNumber++;
  }

  /** A value that overwrites another is unique, so that the checkers can tell which write a read shows. */
  #nextValue(): Uint8Array {
    return Buffer.from(this.world.profile.isSet ? `${this.name}/${++this.#lastValue}` : this.name);
  }

  #placement(): Placement {
    const { random, profile } = this.world;
    return random.pick<Placement>([
      'first',
      'last',
      { before: random.pick(profile.films) },
      { after: random.pick(profile.films) },
    ]);
  }

  #read(list: ListProfile): void {
    const { random, history, clients, profile } = this.world;
    const level = random.pick(list.reads);
    const operation = history.beginRead({ session: this.#session, user: list.user, level });
    const writer = this.lastWriter.get(list.user);
    const others = clients.filter((gateway) => gateway !== writer);
    const { store, region } = random.fraction() < 0.8 ? random.pick(others) : random.pick(clients);
    history.sentTo(operation, region);
    const request = { ...favorites(list.user), level, ...this.#token(list.user) };
    const byName = profile.isSet && random.fraction() < 0.5;
    if (byName) this.world.count('read by item names');
    const reply$: Observable<ListReply | GetReply> = byName
      ? store.get({ ...request, items: profile.films }, this.#context())
      : store.list({ ...request, limit: 100 }, this.#context());
    const call = reply$.subscribe({
      next: ({ items, achieved, seen }) => {
        Object.assign(operation, shownOf(items, profile));
        if (achieved.repaired) this.world.count('read repaired');
        if (achieved.hedged) this.world.count('read hedged');
        if (achieved.versions > 1) this.world.count(`read at ${level} with different replicas`);
        if (level === 'SESSION')
          this.world.count(achieved.replicas.length === 1 ? 'session answered by one replica' : 'session escalated');
        this.#finish(operation, level, 'acknowledged', this.#updateToken(list.user, seen, achieved.tokenAhead));
      },
      error: (error: TriptychError) => {
        this.world.count(`read failed: ${error.code}`);
        this.#finish(operation, level, 'refused');
      },
    });
    this.#maybeHangUp(call);
  }

  #write(list: ListProfile, film: string, operation: StoreOperation): void {
    const earlier = this.#tokens.unfinished.get(keyOf(list.user, film));
    // The store treats the same request with its pending delta as a retry, not as a new operation.
    if (earlier !== undefined && sameOperation(earlier.write.operation, operation)) return this.#retry(earlier);
    const level = this.world.random.pick(list.writes);
    const recorded = this.world.history.beginWrite({
      kind: operation.kind,
      session: this.#session,
      user: list.user,
      film,
      level,
      ...(this.world.profile.isSet && operation.kind === 'add' && { value: textOf(operation.value) }),
      ...(operation.kind === 'add' && operation.placement !== undefined && { hasPlacement: true }),
    });
    if (earlier !== undefined) this.world.count('uncertain write overridden');
    this.#send(recorded, operation, this.#hasToken && this.#happens('omitsRetryToken') ? undefined : earlier?.write);
  }

  /** Adds all films, or two with `onlyIfNew`, in one request, without a session token. The history records one operation per film. */
  #addAll(list: ListProfile): void {
    const { random, history, clients, profile } = this.world;
    const { user } = list;
    const gateway = random.pick(clients);
    this.lastWriter.set(user, gateway);
    const onlyIfNew = random.fraction() < 0.3;
    const items = profile.films.slice(onlyIfNew ? -2 : 0).map((item) => ({ item, value: this.#nextValue() }));
    const recorded = items.map(({ item: film, value }) =>
      history.beginWrite({
        kind: 'add',
        session: this.#session,
        user,
        film,
        level: 'QUORUM',
        ...(profile.isSet && { value: textOf(value) }),
      }),
    );
    const ended = (outcome: Operation['outcome']): void => {
      this.world.count(`many added: ${outcome}`);
      for (const operation of recorded) this.#finish(operation, 'QUORUM', outcome);
      if (outcome === 'acknowledged' && this.world.isHarming) this.#readBack(list);
      else this.scheduleNext();
    };
    const call = gateway.store.addAll({ ...favorites(user), items, level: 'QUORUM', onlyIfNew }, this.#context()).subscribe({
      next: ({ isSkipped = false }) => {
        if (onlyIfNew) this.world.count(isSkipped ? 'many added if new: skipped' : 'many added if new: written');
        ended(isSkipped ? 'refused' : 'acknowledged');
      },
      error: (error: TriptychError) => ended(error.applied === 'unknown' ? 'unknown' : 'refused'),
    });
    this.#maybeHangUp(call);
  }

  /** Retries a write, possibly through another gateway. The history still records a single operation. */
  #retry({ write, operation }: UnfinishedWrite): void {
    this.world.count('uncertain write retried');
    const isLast = this.#tokens.unfinished.get(keyOf(operation.user, operation.film))?.operation === operation;
    this.#send(operation, write.operation, write, isLast);
  }

  /** @param isLast false for an old write, whose result must not replace the retry token of a later one */
  #send(recorded: WriteOperation, operation: StoreOperation, pending: PendingWrite | undefined, isLast = true): void {
    const { random, clients, profile } = this.world;
    const list = profile.lists.find(({ user }) => user === recorded.user)!;
    const gateway = random.pick(clients);
    this.lastWriter.set(recorded.user, gateway);
    this.world.history.sentTo(recorded, gateway.region);
    const key = keyOf(recorded.user, recorded.film);
    const { level } = recorded;
    const request = { ...favorites(recorded.user), item: recorded.film, operation, level };
    const losesCommit = this.#happens('delaysCommit');
    const context = losesCommit ? { ...this.world.context(LOST_COMMIT_TIMEOUT_MS), traceId: LOSES_COMMITS } : this.#context();
    const call = gateway.store.write({ ...request, ...(pending && { pending }), ...this.#token(list.user) }, context).subscribe({
      next: ({ achieved, seen, item }) => {
        if (recorded.outcome === 'unknown') recorded.position = item?.position;
        if (isLast) this.#tokens.unfinished.delete(key);
        if (achieved.sloppy) this.world.count('write acknowledged by stand-ins');
        this.#finish(recorded, level, 'acknowledged', this.#updateToken(list.user, seen, achieved.tokenAhead));
        if (random.fraction() < 0.4 && this.world.isHarming) this.#readBack(list);
        else this.scheduleNext();
      },
      error: (error: WriteFailure & TriptychError) => {
        this.world.count(`write failed: ${error.code}`);
        if (error.code === 'RETRY_TOKEN_INVALID' && isLast) this.#tokens.unfinished.delete(key);
        recorded.position ??= error.pending?.result?.position;
        if (error.pending !== undefined && isLast) {
          const unfinished = { write: error.pending, operation: recorded };
          this.#tokens.unfinished.set(key, unfinished);
          remember(this.#oldWrites, unfinished);
          if (losesCommit && random.fraction() < LATE_COMMIT_SHARE) this.#commitLate(gateway, request, error.pending);
        }
        if (error.seen !== undefined) this.#updateToken(list.user, error.seen, false);
        this.#finish(recorded, level, error.applied === 'unknown' || error.pending !== undefined ? 'unknown' : 'refused');
        this.scheduleNext();
      },
    });
    if (operation.kind !== 'remove' || profile.habits.removes === 'freely') this.#maybeHangUp(call);
  }

  /** Delivers a delayed COMMIT. The device never learns of it. */
  #commitLate({ store }: Gateway, request: WriteRequest, { table, row, item, operation, delta, result }: PendingWrite): void {
    const { world } = this;
    // Without a basis, the store client sends the COMMIT at once and never prepares the write again.
    const pending = { table, row, item, operation, delta, result };
    world.after(between(world.random, LATE_COMMIT_MS), () => {
      if (!world.isHarming) return;
      world.count('commit arrived late');
      store.write({ ...request, pending }, world.context(TIMEOUT_MS)).subscribe({ error: () => undefined });
    });
  }

  #context(): CallContext {
    const { random } = this.world;
    return this.world.context(random.fraction() < IMPATIENT_SHARE ? between(random, IMPATIENT_TIMEOUT_MS) : TIMEOUT_MS);
  }

  /** Sometimes cancels the request. Its outcome stays unknown, and the device continues with another operation. */
  #maybeHangUp(call: Subscription): void {
    const { random } = this.world;
    if (random.fraction() >= HANGS_UP_SHARE) return;
    this.world.after(between(random, HANGS_UP_AFTER_MS), () => {
      if (call.closed) return;
      call.unsubscribe();
      this.world.count('device hung up');
      this.scheduleNext();
    });
  }

  /** Reads the list a few milliseconds after writing to it. */
  #readBack(list: ListProfile): void {
    this.world.after(between(this.world.random, SHORT_PAUSE_MS), () => {
      if (this.world.isHarming) this.#read(list);
    });
  }

  #token(user: string): { seen?: Uint8Array } {
    const seen = this.#tokens.sessions.get(user);
    return seen === undefined ? {} : { seen };
  }

  /** Stores the token of a response. Returns whether the response covers everything that the session had seen. */
  #updateToken(user: string, seen: Uint8Array, tokenAhead: boolean): boolean {
    if (!this.#hasToken) return false;
    this.#tokens.sessions.set(user, this.world.profile.earlierStarts === undefined ? seen : asInSessionToken(user, seen));
    if (!tokenAhead) return true;
    this.world.count('session token ahead of all replicas');
    this.#sessionNumber++;
    return false;
  }

  #finish(operation: Operation, level: Level, outcome: Operation['outcome'], keptToken = false): void {
    // A write can be repeated after it was acknowledged, even by a different session.
    if (operation.outcome === 'unknown')
      this.world.history.ended(operation, outcome, keptToken && operation.session === this.#session);
    this.world.count(`${operation.kind} at ${level}: ${operation.outcome}`);
    this.world.trace(
      `${operation.id} ${outcome} ${operation.endMs} ${operation.kind === 'read' ? [...operation.films, ...Object.values(operation.values ?? {})].join() : ''}`,
    );
    if (operation.kind === 'read') this.scheduleNext();
  }
}

function remember<T>(recent: T[], next: T): void {
  if (recent.push(next) > REMEMBERED) recent.shift();
}

const textOf = (value: Uint8Array): string => Buffer.from(value).toString();

/** Returns the films, positions and values of a response in the form that a history records. */
export function shownOf(
  items: readonly (Item | null)[],
  { isSet }: SeedProfile,
): Pick<ReadOperation, 'films' | 'positions' | 'values' | 'fields'> {
  const found = items.filter((item) => item !== null);
  // See editing-device.ts.
  const edited = found
    .filter(({ value }) => value[0] === 1)
    .map((one) => {
      const { value, ...fields } = objectIn(one) as Record<string, string>;
      return { item: one.item, value, fields };
    });
  return {
    films: found.map(({ item }) => item),
    positions: Object.fromEntries(found.map(({ item, position }) => [item, position])),
    ...(isSet && { values: Object.fromEntries(found.map(({ item, value }) => [item, textOf(value)])) }),
    ...(edited.length > 0 && {
      values: Object.fromEntries(edited.map(({ item, value }) => [item, value!])),
      fields: Object.fromEntries(edited.map(({ item, fields }) => [item, fields])),
    }),
  };
}
