/**
 * Streams the cluster's state to browsers: first the full state, then the parts that change. One poll serves all browsers. A slow
 * browser is sent nothing until it catches up, which keeps its backlog bounded. It then receives the full state again.
 */
import type {
  ConsoleEvent,
  ConsoleList,
  ConsoleNode,
  ConsoleProcess,
  ConsoleRegion,
  ConsoleState,
  ZoneSample,
} from '@app/contracts';
import { type Cancel, type Clock, repeat } from '@app/time';
import type { ProcessRecord } from '@app/cluster-admin';
import { type ClusterHealth, zoneStateOf } from './cluster-health.js';
import type { ClusterPoller } from './cluster-poller.js';
import {
  cacheSummaryOf,
  circuitsOf,
  type ClusterSnapshot,
  combinedTraffic,
  eventsBetween,
  membershipOf,
  nodeReport,
  type Observed,
  sampleBetween,
} from './process-states.js';

/** The write side of one browser's stream. */
export interface Viewer {
  /**
   * Sends one event. Returns false if the stream's buffer is full. The feed then sends nothing more until `caughtUp` is called.
   */
  send(event: 'state' | 'changed' | 'ping', data: string): boolean;
}

export interface ConsoleFeedPorts {
  readonly clock: Clock;
  readonly poller: Pick<ClusterPoller, 'poll' | 'list' | 'updateRing' | 'shares'>;
  readonly clusterId: string;
  readonly replicationFactor: number;
  readonly hasFaults: boolean;
  /** If set, no list is read, and browsers receive `list: null`. */
  readonly hidesLists?: boolean;
  readonly processes: () => readonly ProcessRecord[];
  readonly faultOf: (zone: string) => 'slow' | 'cut' | null;
  /** Set if the console can neither control processes nor write to lists. */
  readonly isReadOnly?: boolean;
  /** Called during each poll. Must not fail. */
  readonly readRegions?: () => Promise<readonly ConsoleRegion[]>;
}

export const POLL_EVERY_MS = 1_000;
export const LIST_POLL_EVERY_MS = 250;
export const VIEWERS_MAX = 16;
const PING_EVERY_MS = 1_000;
/** Longer than the interval plus a poll that waits for a silent process. */
export const HEALTH_KEPT_MS = 6_000;
const EVENTS_KEPT = 100;

interface Subscription {
  readonly user: string | null;
  isBehind: boolean;
  hasMissed: boolean;
}

type Part = Exclude<keyof ConsoleState, 'list'>;

export class ConsoleFeed {
  readonly #viewers = new Map<Viewer, Subscription>();
  /** The last value sent for each part, as JSON. */
  readonly #parts = new Map<Part, string>();
  /** The JSON of each watched list, keyed by user. */
  readonly #lists = new Map<string, string>();
  #events: readonly ConsoleEvent[] = [];
  #eventCount = 0;
  #previous: ClusterSnapshot | null = null;
  readonly #samples = new Map<string, ZoneSample>();
  #observed: Observed = { epoch: null, nodes: [], circuits: [] };
  #health: ClusterHealth | null = null;
  #healthAtMs = 0;
  #regions: readonly ConsoleRegion[] | undefined;
  #isPolling = false;
  #cancelPing: Cancel = () => {};
  #cancelPoll: Cancel = () => {};
  #cancelListPoll: Cancel = () => {};

  constructor(private readonly ports: ConsoleFeedPorts) {
    this.#set('cluster', this.#cluster('unknown'));
    this.#set('nodes', this.#nodes(null));
    this.#set('circuits', []);
    this.#set('events', this.#events);
    this.processesChanged();
  }

  get viewerCount(): number {
    return this.#viewers.size;
  }

  /** Sends the state and all later changes, including the list of a user. Returns a function that unsubscribes. */
  watch(viewer: Viewer, watchedUser: string | null): Cancel {
    const user = this.ports.hidesLists ? null : watchedUser;
    const subscription: Subscription = { user, isBehind: false, hasMissed: false };
    if (this.#viewers.size === 0) this.#forgetOldHealth();
    this.#viewers.set(viewer, subscription);
    this.#sendState(viewer, subscription);
    if (this.#viewers.size === 1) this.#startPolling();
    if (user !== null) void this.refreshList(user);
    return () => this.#unsubscribe(viewer);
  }

  /** Resumes sending after the browser has read everything. */
  caughtUp(viewer: Viewer): void {
    const subscription = this.#viewers.get(viewer);
    if (subscription?.isBehind !== true) return;
    subscription.isBehind = false;
    if (subscription.hasMissed) this.#sendState(viewer, subscription);
  }

  addEvent(kind: ConsoleEvent['kind'], zone: string | null, text: string): void {
    this.#eventCount++;
    this.#events = [
      ...this.#events.slice(1 - EVENTS_KEPT),
      { id: this.#eventCount, atMs: this.ports.clock.wallMs(), kind, zone, text },
    ];
    this.#publish({ events: this.#events });
  }

  /** Publishes the states of the processes and zones immediately, without waiting for the next poll. */
  processesChanged(): void {
    this.#publish(this.#healthParts());
  }

  /** Reads a list immediately, for example after a write. */
  async refreshList(user: string): Promise<void> {
    const list = await this.ports.poller.list(user);
    const json = JSON.stringify(list);
    if (!this.#watchedUsers().has(user) || this.#lists.get(user) === json) return;
    this.#lists.set(user, json);
    for (const [viewer, subscription] of this.#viewers)
      if (subscription.user === user) this.#send(viewer, subscription, `{"list":${json}}`);
  }

  stop(): void {
    this.#viewers.clear();
    this.#stopPolling();
  }

  #startPolling(): void {
    void this.poll();
    this.#scheduleListPoll();
    this.#cancelPing = repeat(
      this.ports.clock,
      () => PING_EVERY_MS,
      () => {
        // A poll that hangs is no reason to withdraw a negative verdict.
        if (this.#health?.verdict.level !== 'negative') this.#forgetOldHealth();
        for (const [viewer, subscription] of this.#viewers) subscription.isBehind ||= !viewer.send('ping', '{}');
      },
    );
  }

  #stopPolling(): void {
    this.#cancelPoll();
    this.#cancelListPoll();
    this.#cancelPing();
    this.#previous = null;
    this.#lists.clear();
  }

  #forgetOldHealth(): void {
    if (this.ports.clock.monotonicMs() - this.#healthAtMs < HEALTH_KEPT_MS) return;
    this.#health = null;
    this.processesChanged();
  }

  #unsubscribe(viewer: Viewer): void {
    this.#viewers.delete(viewer);
    const watched = this.#watchedUsers();
    for (const user of [...this.#lists.keys()]) if (!watched.has(user)) this.#lists.delete(user);
    if (this.#viewers.size === 0) this.#stopPolling();
  }

  #watchedUsers(): Set<string> {
    return new Set([...this.#viewers.values()].flatMap(({ user }) => user ?? []));
  }

  #scheduleListPoll(): void {
    this.#cancelListPoll();
    this.#cancelListPoll = this.ports.clock.after(LIST_POLL_EVERY_MS, () => {
      void Promise.all([...this.#watchedUsers()].map((user) => this.refreshList(user))).finally(() => {
        if (this.#viewers.size > 0) this.#scheduleListPoll();
      });
    });
  }

  /** Polls the cluster, sends what changed, and schedules the next poll while a browser watches. */
  async poll(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    try {
      const { poller, readRegions } = this.ports;
      await Promise.all([
        poller.poll().then((snapshot) => this.#viewers.size > 0 && this.#update(snapshot)),
        readRegions?.().then((regions) => {
          this.#regions = regions;
          this.processesChanged();
        }),
      ]);
    } finally {
      this.#isPolling = false;
      this.#cancelPoll();
      if (this.#viewers.size > 0) this.#cancelPoll = this.ports.clock.after(POLL_EVERY_MS, () => void this.poll());
    }
  }

  #update(snapshot: Awaited<ReturnType<ClusterPoller['poll']>>): void {
    const { poller, clock } = this.ports;
    this.#health = snapshot.health;
    this.#healthAtMs = clock.monotonicMs();
    const membership = membershipOf(snapshot.stores);
    if (membership !== null) poller.updateRing(membership.epoch, membership.members, this.ports.replicationFactor);
    this.#sample(snapshot);
    const nodes = this.#nodes(snapshot);
    const circuits = circuitsOf(snapshot.gateways);
    // The circuits of a running gateway that missed this poll are not shown, but its next report is compared with them.
    const late = this.ports.processes().filter(({ name, state }) => state === 'running' && !(name in snapshot.gateways));
    const remembered = this.#observed.circuits.filter(({ gateway }) => late.some(({ name }) => name === gateway));
    const epoch = membership?.epoch ?? this.#observed.epoch;
    const seen: Observed = { epoch, nodes, circuits: [...circuits, ...remembered] };
    // The first poll has nothing to compare with.
    if (this.#previous !== null)
      for (const { kind, zone, text } of eventsBetween(this.#observed, seen, (name) => this.#zoneOf(name)))
        this.addEvent(kind, zone, text);
    this.#observed = seen;
    this.#publish({ cluster: this.#cluster(membership?.phase ?? 'unknown'), ...this.#healthParts(), nodes, circuits });
    const cache = cacheSummaryOf(snapshot.gateways);
    if (cache !== null || this.#parts.has('cache')) this.#publish({ cache });
    this.#previous = snapshot;
  }

  #cluster(phase: ConsoleState['cluster']['phase']): ConsoleState['cluster'] {
    const { clusterId, replicationFactor, hasFaults, isReadOnly } = this.ports;
    const { epoch } = this.#observed;
    return { clusterId, replicationFactor, epoch, phase, faults: hasFaults, ...(isReadOnly && { readOnly: true }) };
  }

  /** Computes what the gateways of each zone have served since the previous poll. */
  #sample(snapshot: ClusterSnapshot): void {
    this.#samples.clear();
    const previous = this.#previous;
    if (previous === null) return;
    const polledTwice = Object.keys(snapshot.gateways).filter((name) => name in previous.gateways);
    for (const [zone, names] of Map.groupBy(polledTwice, (name) => this.#zoneOf(name))) {
      const trafficIn = ({ gateways }: ClusterSnapshot) => combinedTraffic(names.map((name) => gateways[name]!));
      const sample = sampleBetween(
        trafficIn(previous),
        trafficIn(snapshot),
        snapshot.monotonicMs - previous.monotonicMs,
        snapshot.atMs,
      );
      if (zone !== null && sample !== null) this.#samples.set(zone, sample);
    }
  }

  #healthParts(): Pick<ConsoleState, 'verdict' | 'processes' | 'zones' | 'regions'> {
    const health = this.#health;
    const processes = this.ports.processes();
    const zones = [...new Set(processes.flatMap(({ zone }) => zone ?? []))].sort();
    const own = zoneStateOf(processes, health);
    const isOutdated = health === null || (health.verdict.level !== 'negative' && health.isOutdatedBy(processes));
    return {
      verdict: isOutdated ? null : health.verdict,
      processes: processes.map((process): ConsoleProcess => {
        const { name, role, zone, state } = process;
        return { name, role, zone, state: health?.stateOf(process) ?? state };
      }),
      zones: zones.map((zone) => ({
        zone,
        state: zoneStateOf(
          processes.filter((process) => process.zone === zone),
          health,
        ),
        sample: this.#samples.get(zone) ?? null,
        harm: this.ports.faultOf(zone),
      })),
      ...(this.#regions && {
        regions: this.#regions.map((region) => (region.isOwn && own !== 'up' ? { ...region, state: own } : region)),
      }),
    };
  }

  #nodes(snapshot: ClusterSnapshot | null): ConsoleNode[] {
    const { shares } = this.ports.poller;
    return this.ports.processes().flatMap(({ name, role, zone }) => {
      if (role !== 'store' || zone === null) return [];
      const state = snapshot?.stores[name];
      return [{ node: name, zone, share: shares.get(name) ?? null, told: state === undefined ? null : nodeReport(state) }];
    });
  }

  #zoneOf(name: string): string | null {
    return this.ports.processes().find((process) => process.name === name)?.zone ?? null;
  }

  /** Returns whether the part changed. */
  #set(part: Part, value: ConsoleState[Part]): boolean {
    const json = JSON.stringify(value);
    if (this.#parts.get(part) === json) return false;
    this.#parts.set(part, json);
    return true;
  }

  #publish(parts: Partial<Omit<ConsoleState, 'list'>>): void {
    const changed = (Object.keys(parts) as Part[]).filter((part) => this.#set(part, parts[part]!));
    if (changed.length === 0) return;
    const data = `{${changed.map((part) => `"${part}":${this.#parts.get(part)}`).join(',')}}`;
    for (const [viewer, subscription] of this.#viewers) this.#send(viewer, subscription, data);
  }

  #send(viewer: Viewer, subscription: Subscription, data: string): void {
    if (subscription.isBehind) subscription.hasMissed = true;
    else subscription.isBehind = !viewer.send('changed', data);
  }

  #sendState(viewer: Viewer, subscription: Subscription): void {
    const parts = [...this.#parts].map(([part, json]) => `"${part}":${json}`);
    const list =
      subscription.user === null
        ? 'null'
        : (this.#lists.get(subscription.user) ?? JSON.stringify({ user: subscription.user, replicas: [] } satisfies ConsoleList));
    subscription.hasMissed = false;
    subscription.isBehind = !viewer.send('state', `{${parts.join(',')},"list":${list}}`);
  }
}
