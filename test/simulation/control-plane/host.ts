/** A machine that runs `triptych serve`. The change of workers is the product's. The supervisor around it is a model of supervisor.ts. */
import path from 'node:path';
import { readIdentity } from '@app/cluster-agent';
import type { Role, RoleVariables } from '@app/host';
import { sleep } from '@app/runtime';
import { ProcessClock } from '@app/store/testing';
import { Registration } from '../../../apps/server/src/workers/registration.js';
import { resize } from '../../../apps/server/src/workers/resize.js';
import { furtherWorkersOf, rolesIn, variablesOf } from '../../../apps/server/src/workers/worker-layout.js';
import type { AdminNetwork } from './admin-network.js';
import { MemoryFiles } from './memory-files.js';
import { Worker, type WorkerHost } from './worker.js';
import type { World } from './world.js';

export const DIRECTORIES: Readonly<Record<Role, string>> = { store: '/cluster/store', gateway: '/cluster/gateway' };
export const PORTS = { store: { port: 1, adminPort: 2 }, gateway: { port: 3, adminPort: 4 } } as const;
const ROWS = '/rows';

/** One run of the supervisor. */
interface Run {
  readonly clock: ProcessClock;
  readonly stopping: AbortController;
  isResizing: boolean;
}

export class Host implements WorkerHost {
  readonly files = new MemoryFiles((directory) => this.#onRemoved(directory));
  readonly workers = new Map<number, Worker>();
  count = 1;
  isDraining = false;
  isResizeCancelled = false;
  isListening = false;
  /** Whether systemd would start the host again after a crash. */
  isEnabled = false;
  #run: Run | null = null;

  constructor(
    readonly world: World,
    readonly network: AdminNetwork,
    readonly machine: string,
    readonly zone: string,
  ) {}

  /** The name of the first store node. */
  get name(): string {
    return readIdentity(DIRECTORIES.store, this.files)!.name;
  }

  get isRunning(): boolean {
    return this.#run !== null;
  }

  /** The names of the store nodes that have rows on this machine. */
  get nodesOnDisk(): string[] {
    return [this.name, ...this.files.list(`${ROWS}/workers`)];
  }

  serve(count = this.count): void {
    if (this.#run !== null) return;
    this.world.note(`${this.name} starts with ${count} workers`);
    [this.count, this.isEnabled, this.isResizeCancelled] = [count, true, false];
    this.#run = { clock: new ProcessClock(this.world.clock), stopping: new AbortController(), isResizing: false };
    this.workers.set(1, new Worker(this, 1, this.#variables));
    this.#startWorkers();
  }

  /** Like SIGTERM: the store nodes continue while the gateways drain. */
  async stop(drainMs: number): Promise<void> {
    [this.isEnabled, this.isDraining] = [false, true];
    this.#run?.stopping.abort();
    await this.world.sleep(drainMs);
    this.end('shutDown');
  }

  end(how: Parameters<Worker['end']>[0]): void {
    this.world.note(`${this.name} ends: ${how}`);
    for (const worker of this.workers.values()) worker.end(how);
    this.workers.clear();
    this.#run?.clock.kill();
    [this.#run, this.isDraining, this.isListening] = [null, false, false];
  }

  /** The supervisor starts the worker again after `downMs`. */
  crashWorker(worker: Worker, downMs: number): void {
    const { number, roles } = worker;
    worker.end('crash');
    this.#run!.clock.after(downMs, () => {
      if (this.workers.get(number) === worker && !this.isDraining) this.workers.set(number, new Worker(this, number, roles));
    });
  }

  onListening({ number }: Worker): void {
    const run = this.#run!;
    if (number !== 1 || run.isResizing) return;
    run.isResizing = this.isListening = true;
    const { world, files, count } = this;
    const { clock, stopping } = run;
    const ports = this.network.portsOf(this.machine, clock, files);
    const say = (fields: object, message = ''): void => world.note(`${this.name}: ${message} ${JSON.stringify(fields)}`);
    const resized = resize({
      ...{ count, clock, files, signal: stopping.signal },
      registrations: Object.fromEntries(rolesIn(this.#variables).map(([role, first]) => [role, new Registration(first, ports)])),
      startWorkers: async () => this.#startWorkers(),
      stopWorker: async (stopped) => {
        this.workers.get(stopped)?.end('shutDown');
        this.workers.delete(stopped);
        await sleep(100, { clock });
      },
      onCancelled: () => (this.isResizeCancelled = true),
      log: { info: say, warn: say } as Parameters<typeof resize>[0]['log'],
    });
    world.spawn(resized.catch((error: unknown) => stopping.signal.aborted || Promise.reject(error)));
  }

  onExpelled(worker: Worker): void {
    this.world.note(`worker ${worker.number} of ${this.name} is expelled`);
    if (worker.number > 1) return this.crashWorker(worker, 1_000);
    this.isEnabled = false;
    this.end('crash');
  }

  get #variables(): RoleVariables {
    const variablesFor = (role: Role) => ({
      TRIPTYCH_NODE_ID: readIdentity(DIRECTORIES[role], this.files)!.name,
      TRIPTYCH_CLUSTER_DIR: DIRECTORIES[role],
      TRIPTYCH_DATA_DIR: ROWS,
      TRIPTYCH_PORT_WIRE: String(PORTS[role].port),
      TRIPTYCH_PORT_ADMIN: String(PORTS[role].adminPort),
    });
    return { store: variablesFor('store'), gateway: variablesFor('gateway') };
  }

  #startWorkers(): void {
    const starts = new Map<number, RoleVariables>();
    for (const [role, first] of rolesIn(this.#variables))
      for (const worker of furtherWorkersOf(first, this.files))
        if (role === 'store' || worker.number <= this.count)
          starts.set(worker.number, { ...starts.get(worker.number), [role]: variablesOf(first, worker) });
    for (const [number, roles] of starts) {
      const running = this.workers.get(number);
      if (this.isDraining || (running !== undefined && rolesIn(roles).every(([role]) => running.roles[role]))) continue;
      running?.end('shutDown');
      this.workers.set(number, new Worker(this, number, roles));
    }
  }

  #onRemoved(directory: string): void {
    if (directory.startsWith(ROWS)) this.world.store.discard(path.basename(directory));
  }
}
