/** Registers the further workers of one role with the cluster, and keeps their agent directories in sync with the result. */
import { ADMIN_API, type AdminCall, callTo } from '@app/admin-api';
import type { CertifiedKey } from '@app/certificates';
import {
  type AgentPorts,
  createAgentDirectory,
  NoResponse,
  openState,
  readIdentity,
  storesIn,
  systemPorts,
} from '@app/cluster-agent';
import type { Environment } from '@app/environment';
import { agentDirectoryOf, type FurtherWorker, furtherWorkersOf } from './worker-layout.js';

const REGISTER_TIMEOUT_MS = 10_000;

export class Registration {
  /** The keys that have been sent but have no directory yet. A retry sends the same keys, so that the cluster assigns no new names. */
  readonly #pending = new Map<number, CertifiedKey>();

  /** @param first the variables of the first worker in this role. That worker must have started once. */
  constructor(
    readonly first: Environment,
    private readonly ports: AgentPorts = systemPorts,
  ) {}

  /**
   * Calls the named store node, or else any that responds, and authenticates with the first worker's key.
   * @throws TriptychError if the node rejects the call; NoResponse
   */
  async call<T>(call: AdminCall<T>, name?: string): Promise<T> {
    const directory = this.first.TRIPTYCH_CLUSTER_DIR!;
    const { clock, files, clientOf } = this.ports;
    const identity = readIdentity(directory, files)!;
    const stores = storesIn(openState(directory, clock, { files })).filter((store) => store.name === (name ?? store.name));
    const isOwn = (store: { readonly name: string }): boolean =>
      store.name === identity.name || `gateway-${store.name}` === identity.name;
    const client = clientOf(identity.credential);
    let failure = new NoResponse('no store node is known yet', 'unsent');
    try {
      for (const { key, address, ...store } of [...stores.filter(isOwn), ...stores.filter((one) => !isOwn(one))]) {
        // A host cannot always reach its own advertised address.
        const host = isOwn({ name: store.workerOf ?? store.name }) ? '127.0.0.1' : address.host;
        try {
          return await client.call({ host, port: address.adminPort, isTrusted: (shown) => shown === key }, call);
        } catch (error) {
          if (!(error instanceof NoResponse)) throw error;
          failure = error;
        }
      }
      throw failure;
    } finally {
      client.close();
    }
  }

  /**
   * Registers the workers 2 to `count`, and revokes all others except those in `kept`.
   * @returns the workers on disk that have been revoked, by this call or by an operator
   * @throws as `call` does; repeating it is safe
   */
  async register(count: number, kept: readonly FurtherWorker[] = []): Promise<FurtherWorker[]> {
    const { first } = this;
    const { clock, files, fingerprintOf, newCredential } = this.ports;
    const { clusterId, role } = readIdentity(first.TRIPTYCH_CLUSTER_DIR!, files)!;
    const existing = furtherWorkersOf(first, files);
    const numbers = [...new Set([...Array.from({ length: count - 1 }, (_, at) => at + 2), ...kept.map(({ number }) => number)])];
    const wanted = numbers.map((number) => {
      const held = existing.find((worker) => worker.number === number);
      if (held === undefined && !this.#pending.has(number)) this.#pending.set(number, newCredential(clock.wallMs()));
      return { number, isNew: held === undefined, credential: held?.identity.credential ?? this.#pending.get(number)! };
    });
    const keys = wanted.map(({ credential }) => fingerprintOf(credential.certificate));
    const { names, entries } = await this.call(
      callTo(ADMIN_API.registerWorkers, { body: { keys }, timeoutMs: REGISTER_TIMEOUT_MS }),
    );
    this.#pending.clear();
    wanted.forEach(({ number, isNew, credential }, at) => {
      const name = names[at];
      if (isNew && name)
        createAgentDirectory(agentDirectoryOf(first, number), { clusterId, name, role, credential }, entries, files);
    });
    return existing.filter(({ identity }) => !names.includes(identity.name));
  }

  /** Deletes the agent directory of a worker that has been revoked and has exited. */
  forget({ number }: FurtherWorker): void {
    this.ports.files.remove(agentDirectoryOf(this.first, number));
  }
}
