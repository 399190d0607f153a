/** Resizes a host whose directories are real, and whose cluster and processes are fakes. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { AdminCall } from '@app/admin-api';
import { NoResponse } from '@app/cluster-agent';
import type { Environment } from '@app/environment';
import { SimClock } from '@app/time';
import { resize } from './resize.js';
import { needsSupervisor } from './supervisor.js';
import { agentDirectoryOf, type FurtherWorker, furtherWorkersOf } from './worker-layout.js';

const HOSTS = ['a1', 'b1', 'c1'];
const membersWith = (workers: readonly string[]) => [
  ...HOSTS.map((node) => ({ node, weight: 1 })),
  ...workers.toSorted().map((node) => ({ node, weight: 1, workerOf: 'a1' })),
];

class Host {
  readonly first: Environment;
  /** The further workers of a1 among the members, and among the next members during a change. */
  members: readonly string[] = [];
  next: readonly string[] | null = null;
  outcome: 'done' | 'cancelled' = 'done';
  /** What the first worker reports instead of the truth, once for each entry. */
  staleViews: object[] = [];
  /** The responses of the additional workers: a number of hints, or null for no response. The last entry is repeated. */
  hints: (number | null)[] = [0];
  workerCalls = 0;
  cancellations = 0;
  readonly registered = new Set<string>();
  readonly running = new Map<number, string>();
  readonly warnings: unknown[] = [];
  changes = 0;
  #names = 1;
  #polls = 0;
  #step = (): void => {};

  constructor() {
    const directory = mkdtempSync(path.join(tmpdir(), 'resize-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const [agents, rows] = [path.join(directory, 'agent'), path.join(directory, 'rows')];
    this.first = { TRIPTYCH_NODE_ID: 'a1', TRIPTYCH_CLUSTER_DIR: agents, TRIPTYCH_DATA_DIR: rows };
  }

  get rows(): string[] {
    return existsSync(this.rowsOf('')) ? readdirSync(this.rowsOf('')).sort() : [];
  }

  rowsOf(name: string): string {
    return path.join(this.first.TRIPTYCH_DATA_DIR!, 'workers', name);
  }

  /** Starts the host, and kills it before or after its `killedAt`th effect. Resolves to whether it finished. */
  async serve(count: number, killedAt = Infinity): Promise<boolean> {
    if (!needsSupervisor({ store: this.first }, count)) return true;
    const killed = new AbortController();
    let steps = 0;
    this.#step = () => {
      if (++steps >= killedAt) killed.abort();
      killed.signal.throwIfAborted();
    };
    const effect = <T>(act: () => T): T => {
      this.#step();
      const result = act();
      this.#step();
      return result;
    };
    const later = <T>(act: () => T): Promise<T> => Promise.resolve().then(() => effect(act));
    this.running.clear();
    this.#start();
    const clock = new SimClock();
    const ticks = setInterval(() => clock.advance(1_000));
    const store = {
      first: this.first,
      call: <T>(call: AdminCall, name?: string) =>
        later(() => (name === 'a1' ? this.#respond(call) : this.#respondAsWorker()) as T),
      register: (wanted: number, kept: readonly FurtherWorker[] = []) => later(() => this.#register(wanted, kept)),
      forget: ({ number }: FurtherWorker) => effect(() => rmSync(agentDirectoryOf(this.first, number), { recursive: true })),
    };
    await resize({
      count,
      registrations: { store },
      startWorkers: () => later(() => this.#start()),
      stopWorker: (number) => later(() => this.running.delete(number)),
      onCancelled: () => {
        this.cancellations++;
      },
      log: { info: () => {}, warn: (details: unknown) => void this.warnings.push(details) },
      signal: killed.signal,
      clock,
    })
      .catch((error: unknown) => expect(error).toBe(killed.signal.reason))
      .finally(() => clearInterval(ticks));
    for (const name of [...this.members, ...(this.next ?? [])]) {
      expect(this.rows).toContain(name);
      expect(this.registered).toContain(name);
    }
    return !killed.signal.aborted;
  }

  expectWorkers(count: number): void {
    const names = furtherWorkersOf(this.first).map(({ identity }) => identity.name);
    expect(names).toHaveLength(count - 1);
    expect([this.members, this.rows, [...this.registered], this.next]).toEqual([names, names, names, null]);
  }

  #start(): void {
    for (const { number, identity } of furtherWorkersOf(this.first)) {
      this.running.set(number, identity.name);
      mkdirSync(this.rowsOf(identity.name), { recursive: true });
    }
  }

  #register(count: number, kept: readonly FurtherWorker[]): FurtherWorker[] {
    const existing = furtherWorkersOf(this.first);
    for (const { number, identity } of existing)
      if (number > count && !kept.some((worker) => worker.number === number)) this.registered.delete(identity.name);
    for (let number = 2; number <= count; number++) {
      if (existing.some((worker) => worker.number === number)) continue;
      const name = `a1-w${++this.#names}`;
      this.registered.add(name);
      const directory = agentDirectoryOf(this.first, number);
      mkdirSync(directory, { recursive: true });
      // `createAgentDirectory` would spend most of the test's time on syncing the disk.
      writeFileSync(path.join(directory, 'identity.json'), JSON.stringify({ format: 1, name, role: 'store' }));
    }
    return existing.filter(({ identity }) => !this.registered.has(identity.name));
  }

  #respondAsWorker(): object {
    this.workerCalls++;
    const hints = this.hints.length > 1 ? this.hints.shift() : this.hints[0];
    if (hints === null) throw new NoResponse('ECONNREFUSED', 'unsent');
    return { waiting: { hints } };
  }

  #respond({ method, path: at, body }: AdminCall): object {
    if (at === 'cluster')
      return { processes: [...this.running.values()].map((name) => ({ name, address: { host: 'a', port: 1 } })) };
    if (method === 'POST') {
      this.changes++;
      this.next = (body as { change: { workers: { node: string }[] } }).change.workers.map(({ node }) => node);
      return {};
    }
    if (this.next !== null && ++this.#polls % 3 === 0)
      [this.members, this.next] = [this.outcome === 'done' ? this.next : this.members, null];
    const view = { members: membersWith(this.members), next: this.next && membersWith(this.next), adopted: HOSTS };
    return { ...view, history: [{ what: 'a change' }], ...this.staleViews.shift() };
  }
}

async function hostWith(count: number): Promise<Host> {
  const host = new Host();
  await host.serve(count);
  host.changes = 0;
  return host;
}

describe('a change of the number of workers', { timeout: 60_000 }, () => {
  it.each([
    [1, 3],
    [3, 2],
    [2, 1],
  ])('from %i to %i takes one membership change, wherever the host is killed', async (from, to) => {
    for (let killedAt = 1, isFinished = false; !isFinished; killedAt++) {
      const host = await hostWith(from);
      isFinished = await host.serve(to, killedAt);
      await host.serve(to);
      host.expectWorkers(to);
      expect(host.changes).toBe(1);
    }
  });

  it('can be reverted by a restart at any step', async () => {
    for (let killedAt = 1, isFinished = false; !isFinished; killedAt++) {
      const host = await hostWith(2);
      isFinished = await host.serve(1, killedAt);
      await host.serve(2);
      host.expectWorkers(2);
      expect([0, 2]).toContain(host.changes);
    }
  });

  it('deletes nothing if it is cancelled, and begins again at the next start', async () => {
    const host = await hostWith(3);
    host.outcome = 'cancelled';
    await host.serve(1);
    host.expectWorkers(3);
    expect([host.changes, host.warnings]).toEqual([1, [{ workers: 1 }]]);
    host.outcome = 'done';
    await host.serve(1);
    host.expectWorkers(1);
    expect(host.cancellations).toBe(1);
  });

  it('waits for the hints of a surplus worker that takes minutes to start, and then restarts', async () => {
    const host = await hostWith(2);
    host.hints = [...Array.from({ length: 120 }, () => null), 2, 2, null, 1, 0];
    await host.serve(1);
    host.expectWorkers(1);
    expect(host.workerCalls).toBe(125);
  });

  it.each([
    ['never starts', null],
    ['cannot deliver its hints', 1],
  ])('ends even if a surplus worker %s', async (_, hints) => {
    const host = await hostWith(2);
    host.hints = [hints];
    expect(await host.serve(1)).toBe(true);
    host.expectWorkers(1);
  });

  it('does not wait for a surplus worker that has been revoked', async () => {
    const host = await hostWith(2);
    host.registered.delete('a1-w2');
    await host.serve(1);
    host.expectWorkers(1);
    expect(host.workerCalls).toBe(0);
  });

  it.each([
    ['no other host has confirmed', { adopted: ['a1', 'a1-w2', 'a1-w3'] }],
    ['may be followed by a decided change', { hasVoted: true }],
  ])('does not trust an epoch that %s', async (_, doubt) => {
    const host = await hostWith(3);
    host.staleViews = [{ members: membersWith([]), ...doubt }];
    await host.serve(1);
    host.expectWorkers(1);
    expect(host.changes).toBe(1);
  });

  it('replaces a worker that an operator has revoked, and deletes the directories that it had set aside', async () => {
    const host = await hostWith(2);
    mkdirSync(host.rowsOf('a1-w2.set-aside-1'));
    host.registered.delete('a1-w2');
    await host.serve(2);
    host.expectWorkers(2);
    expect(host.members).toEqual(['a1-w3']);
  });
});
