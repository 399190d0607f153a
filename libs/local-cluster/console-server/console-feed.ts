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
import type { Cancel, Clock } from '@app/time';
import type { ProcessRecord } from '@app/cluster-admin';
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
  send(event: 'state' | 'changed', data: string): boolean;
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
  /**
   * Updates `processes` during each poll. Only a read-only console provides this function. Such a console has no supervisor to
   * report which processes are running, so it shows a process that misses a poll as unreachable.
   */
  readonly refreshProcesses?: () => Promise<void>;
  /** Called during each poll. Must not fail. */
  readonly readRegions?: () => Promise<readonly ConsoleRegion[]>;
}

export const POLL_EVERY_MS = 1_000;
export const LIST_POLL_EVERY_MS = 250;
export const VIEWERS_MAX = 16;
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
  #isPolling = false;
  #cancelPoll: Cancel = () => {};
  #cancelListPoll: Cancel = () => {};

  constructor(private readonly ports: ConsoleFeedPorts) {
    this.#set('cluster', this.#cluster('unknown'));
    this.#set('zones', this.#zones());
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

  /** Publishes the process states immediately, without waiting for the next poll. */
  processesChanged(): void {
    const polled = this.ports.refreshProcesses === undefined ? null : this.#previous;
    const processes = this.ports.processes().map(({ name, role, zone, state }): ConsoleProcess => {
      const responses = role === 'store' ? polled?.stores : role === 'gateway' ? polled?.gateways : undefined;
      const isSilent = state === 'running' && responses !== undefined && !(name in responses);
      return { name, role, zone, state: isSilent ? 'unreachable' : state };
    });
    this.#publish({ processes });
  }

  zoneFaultsChanged(): void {
    this.#publish({ zones: this.#zones() });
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
  }

  #stopPolling(): void {
    this.#cancelPoll();
    this.#cancelListPoll();
    this.#previous = null;
    this.#lists.clear();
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
      const { poller, readRegions, refreshProcesses } = this.ports;
      const [snapshot, regions] = await Promise.all([poller.poll(), readRegions?.(), refreshProcesses?.()]);
      if (this.#viewers.size > 0) this.#update(snapshot);
      if (regions !== undefined) this.#publish({ regions });
    } finally {
      this.#isPolling = false;
      this.#cancelPoll();
      if (this.#viewers.size > 0) this.#cancelPoll = this.ports.clock.after(POLL_EVERY_MS, () => void this.poll());
    }
  }

  #update(snapshot: ClusterSnapshot): void {
    const { poller } = this.ports;
    const membership = membershipOf(snapshot.stores);
    if (membership !== null) poller.updateRing(membership.epoch, membership.members, this.ports.replicationFactor);
    this.#sample(snapshot);
    const nodes = this.#nodes(snapshot);
    // Keep the last known circuits of a running gateway that missed this poll.
    const late = this.ports.processes().filter(({ name, state }) => state === 'running' && !(name in snapshot.gateways));
    const circuits = [
      ...circuitsOf(snapshot.gateways),
      ...this.#observed.circuits.filter(({ gateway }) => late.some(({ name }) => name === gateway)),
    ];
    const epoch = membership?.epoch ?? this.#observed.epoch;
    const seen: Observed = { epoch, nodes, circuits };
    // The first poll has nothing to compare with.
    if (this.#previous !== null)
      for (const { kind, zone, text } of eventsBetween(this.#observed, seen, (name) => this.#zoneOf(name)))
        this.addEvent(kind, zone, text);
    this.#observed = seen;
    this.#publish({ cluster: this.#cluster(membership?.phase ?? 'unknown'), zones: this.#zones(), nodes, circuits });
    const cache = cacheSummaryOf(snapshot.gateways);
    if (cache !== null || this.#parts.has('cache')) this.#publish({ cache });
    this.#previous = snapshot;
    this.processesChanged();
  }

  #cluster(phase: ConsoleState['cluster']['phase']): ConsoleState['cluster'] {
    const { clusterId, replicationFactor, hasFaults, refreshProcesses } = this.ports;
    const { epoch } = this.#observed;
    return { clusterId, replicationFactor, epoch, phase, faults: hasFaults, ...(refreshProcesses && { readOnly: true }) };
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

  #zones(): ConsoleState['zones'] {
    const zones = [...new Set(this.ports.processes().flatMap(({ zone }) => zone ?? []))].sort();
    return zones.map((zone) => ({ zone, sample: this.#samples.get(zone) ?? null, harm: this.ports.faultOf(zone) }));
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
