/** Devices with an offline queue that share a model cluster, in virtual time. */
import { SimClock } from '@app/time';
import { clientOver } from '../client.js';
import type { ClientError } from '../client-error.js';
import type { Cancel, HttpRequest, HttpResult } from '../core/index.js';
import type { Conflict, OfflineClient, OfflineOptions, QueuedChange, QueueStorage } from '../offline/interfaces.js';
import { offlineClientOver } from '../offline/offline-client.js';
import type { OfflinePorts } from '../offline/ports.js';
import { BROWSER_CALLS_MAX } from '../platform-ports.js';
import type { ClientPorts } from '../ports.js';
import { ModelCluster } from './model-cluster.js';
import { OURS } from './scripted-gateways.js';

const LOST: HttpResult = { kind: 'lost', reason: 'Failed to fetch' };
const LATENCY_MS = 10;

/** `uncertain` applies a write and fails with a retry token. `response-lost` applies it and then takes the device offline. */
export type Fault = 'uncertain' | 'response-lost' | undefined;

export class World {
  readonly clock = new SimClock();
  readonly cluster = new ModelCluster();
  #windows = 0;
  readonly #locks = new Map<string, Promise<unknown>>();

  readonly lock: NonNullable<OfflinePorts['lock']> = (name, task) => {
    const result = (this.#locks.get(name) ?? Promise.resolve()).then(task);
    const release = (): void => {
      if (this.#locks.get(name) === released) this.#locks.delete(name);
    };
    const released: Promise<void> = result.then(release, release);
    this.#locks.set(name, released);
    return result;
  };

  readonly isLocked: OfflinePorts['isLocked'] = (name) => this.#locks.has(name);

  /** Returns a different number for each window, from which the window derives its id. */
  draw(): number {
    return ++this.#windows / 1e4;
  }

  /** Sends a request as a device without a queue. The path is relative to the user. */
  other(method: HttpRequest['method'], path: string, body?: object): void {
    this.cluster.respond({ method, path: `/v1/users/ann/${path}`, headers: {}, body: JSON.stringify(body) }, 'other');
  }

  async advance(durationMs: number): Promise<void> {
    const untilMs = this.clock.monotonicMs() + durationMs;
    do await new Promise(setImmediate);
    while (this.clock.step(untilMs));
    this.clock.advance(untilMs - this.clock.monotonicMs());
  }

  /** Runs virtual time until the promise settles. */
  async settle<Value>(promise: Promise<Value>): Promise<Value> {
    let isOver = false;
    const end = (): void => void (isOver = true);
    promise.then(end, end);
    for (let waitedMs = 0; !isOver; waitedMs += LATENCY_MS) {
      if (waitedMs > 60_000) throw new Error('not settled within a minute');
      await this.advance(LATENCY_MS);
    }
    return promise;
  }
}

export class Device {
  readonly conflicts: Conflict[] = [];
  readonly errors: ClientError[] = [];
  readonly acknowledged: { readonly change: QueuedChange; readonly mayHaveRaced: boolean }[] = [];
  /** The writes that reached the cluster. */
  readonly writes: HttpRequest[] = [];
  client!: OfflineClient;
  /** The films that the application's listener last received. */
  shown: string | null = null;
  canStream = true;
  /** How long the stream's events take to arrive. */
  streamMs = LATENCY_MS;
  /** Called when a write arrives at the cluster, before it takes effect. */
  onWrite: (request: HttpRequest) => Fault | void = () => {};
  /** Called before each write to the storage, with `undefined` for a removal. It may throw, or call `crash`. */
  onStore: (key: string, value: string | undefined) => void = () => {};
  #isOnline = true;
  /** Increased by a crash, which cuts the previous client off from the network and the storage. */
  #life = 0;
  readonly #streams = new Set<Cancel>();
  readonly #woken = new Set<() => void>();

  constructor(
    readonly world: World,
    readonly options: Partial<OfflineOptions> & {
      readonly hasLocks?: boolean;
      readonly portsOver?: (storage: QueueStorage) => OfflinePorts;
    } = {},
    readonly stored = new Map<string, string>(),
  ) {
    this.#start();
  }

  /** @param isNoticed whether the client learns of the change */
  setOnline(isOnline: boolean, isNoticed = true): void {
    this.#isOnline = isOnline;
    if (!isNoticed) return;
    for (const each of [...(isOnline ? this.#woken : this.#streams)]) each();
  }

  /** Ends the open streams, as a gateway does when it stops. */
  cutStreams(): void {
    for (const cut of [...this.#streams]) cut();
  }

  /** Cuts the client off from the storage and the network at once, even in the middle of a call. */
  crash(): void {
    this.#life++;
  }

  /** Ends the client without letting it save anything, and starts a new one. */
  restart(): void {
    this.crash();
    this.client.close();
    this.shown = null;
    this.#start();
  }

  #start(): void {
    const { world, stored } = this;
    const { clock, cluster } = world;
    const life = this.#life;
    const isAlive = (): boolean => life === this.#life;
    const name = this.options.device ?? 'TV';
    const mayStore = (key: string, value?: string): boolean => isAlive() && (this.onStore(key, value), isAlive());
    const storage: QueueStorage = {
      getItem: (key) => stored.get(key),
      setItem: (key, value) => mayStore(key, value) && stored.set(key, value),
      removeItem: (key) => mayStore(key) && stored.delete(key),
    };
    const options: OfflineOptions = {
      gateways: ['http://a', 'http://b'],
      user: 'ann',
      device: name,
      onConflict: (conflict) => this.conflicts.push(conflict),
      onSent: (change, mayHaveRaced) => this.acknowledged.push({ change, mayHaveRaced }),
      onError: (error) => this.errors.push(error),
      ...this.options,
    };
    const respond = (request: HttpRequest): HttpResult => {
      if (!this.#isOnline) return LOST;
      if (request.method === 'GET') return cluster.respond(request);
      const fault = this.onWrite(request);
      this.writes.push(request);
      const result = cluster.respond(request, name, fault === 'uncertain');
      if (fault === 'response-lost') this.setOnline(false);
      return fault === 'response-lost' ? LOST : result;
    };
    const http: ClientPorts['http'] = {
      send: (_gateway, request, done) => {
        if (!isAlive()) return () => {};
        let cancel = clock.after(LATENCY_MS, () => {
          const result = respond(request);
          cancel = clock.after(LATENCY_MS, () => done(result));
        });
        return () => cancel();
      },
      open: (_gateway, request, handlers) => {
        let isOpen = true;
        let unwatch: Cancel = () => {};
        const close = (): void => {
          isOpen = false;
          unwatch();
          this.#streams.delete(cut);
        };
        const cut = (): void => {
          close();
          handlers.ended(this.canStream ? LOST : 'unreadable');
        };
        clock.after(LATENCY_MS, () => {
          if (!isOpen) return;
          if (!this.#isOnline || !this.canStream) return cut();
          this.#streams.add(cut);
          handlers.opened(OURS);
          let dueMs = 0;
          const deliver = (text: string): void => {
            dueMs = Math.max(dueMs, clock.monotonicMs() + this.streamMs);
            clock.after(dueMs - clock.monotonicMs(), () => isOpen && handlers.text(text));
          };
          unwatch = cluster.stream(deliver, request.headers['last-event-id']);
        });
        return close;
      },
    };
    const draw = world.draw();
    const onWake = (listener: () => void): Cancel => {
      this.#woken.add(listener);
      return () => this.#woken.delete(listener);
    };
    const parts = clientOver(options, () => ({
      http,
      callsMax: BROWSER_CALLS_MAX,
      clock,
      random: () => draw,
      storage: null,
      isHidden: () => false,
      onWake,
    }));
    const lock = this.options.hasLocks ? world.lock : null;
    // The device's clock is wrong, and stands still.
    const now = (): string => '2099-01-01T00:00:00.000Z';
    this.client = offlineClientOver(
      parts,
      this.options.portsOver?.(storage) ?? {
        storage: options.queueStorage ?? storage,
        lock,
        isLocked: world.isLocked,
        onStored: () => () => {},
        now,
      },
      options,
    );
    this.client.favorites.follow(({ items }) => (this.shown = items.map(({ filmId }) => filmId).join('')));
  }
}
