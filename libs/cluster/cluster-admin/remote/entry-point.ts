/** Sends admin calls to one reachable store node, and switches to another one when that node stops responding. */
import type { Socket } from 'node:net';
import { ADMIN_API, type AdminCall, callTo, type ClusterDescription, isForwardedCall } from '@app/admin-api';
import { type AdminCaller, type AdminTarget, type AgentPorts, NoResponse, systemPorts } from '@app/cluster-agent';
import type { CertifiedKey } from '@app/certificates';
import { TriptychError } from '@app/contracts';
import type { Address } from '@app/environment';
import { sleep } from '@app/runtime';
import { CommandError } from '@app/terminal';

/** What a command knows about a cluster before it connects. */
export interface KnownCluster {
  readonly credential: CertifiedKey;
  /** Returns the admin ports to try, in order of preference, and the keys of the store nodes. */
  nodes(): { readonly addresses: readonly Address[]; readonly keys: readonly string[] };
  /** Receives each description of the cluster. */
  learn?(description: ClusterDescription): void;
}

/** No store node responded, so nothing was changed. */
export class ClusterUnreachable extends CommandError {}

const DESCRIBE = callTo(ADMIN_API.cluster, { timeoutMs: 4_000 });
/** How long to wait for one node before also trying the next. */
const STAGGER_MS = 200;

export class EntryPoint {
  readonly #client: AdminCaller;
  #target: Promise<AdminTarget> | null = null;

  constructor(
    private readonly known: KnownCluster,
    private readonly ports: AgentPorts = systemPorts,
  ) {
    this.#client = ports.clientOf(known.credential);
  }

  async describe(): Promise<ClusterDescription> {
    const description = await this.call(DESCRIBE);
    this.known.learn?.(description);
    if (description.isCutOff) this.#target = null;
    return description;
  }

  /**
   * Sends a call, and retries it once on another node if that is safe: the call is a read, or the first node did not receive it.
   * @throws TriptychError with the node's problem; ClusterUnreachable; NoResponse
   */
  call<T>(call: AdminCall<T>): Promise<T> {
    // Do not retry a forwarded call after a timeout: the cause may be the target process rather than the forwarding node.
    const isRepeatable = call.method === 'GET' && !isForwardedCall(call);
    return this.#through((target) => this.#client.call(target, call), isRepeatable);
  }

  /** Opens a connection to the wire port of a store node. */
  tunnel(to: Address): Promise<Socket> {
    return this.#through((target) => this.#client.tunnel(target, to), true);
  }

  async #through<T>(send: (target: AdminTarget) => Promise<T>, isRepeatable: boolean, isRetry = false): Promise<T> {
    const chosen = (this.#target ??= this.#choose());
    try {
      return await send(await chosen);
    } catch (error) {
      const isUnsent = wasRemoved(error) || (error instanceof NoResponse && error.kind !== 'lost');
      const isLost = error instanceof NoResponse && isRepeatable;
      if ((isUnsent || isLost || error instanceof CommandError) && this.#target === chosen) this.#target = null;
      if ((isUnsent || isLost) && !isRetry) return this.#through(send, isRepeatable, true);
      throw error;
    }
  }

  /**
   * Selects a store node. A node that is cut off from the majority would report the other nodes as down, so it is selected only
   * if no other node responds.
   */
  async #choose(): Promise<AdminTarget> {
    const { addresses, keys } = this.known.nodes();
    const found = new AbortController();
    const { signal } = found;
    const { clock } = this.ports;
    let lastResort: AdminTarget | undefined;
    let previous: Promise<unknown> = Promise.resolve();
    const attempts = addresses.map((address, i) => {
      const target = { ...address, isTrusted: (key: string) => keys.includes(key) };
      const ready = i === 0 ? previous : Promise.race([previous.catch(() => {}), sleep(i * STAGGER_MS, { signal, clock })]);
      const attempt = ready.then(async () => {
        const { isCutOff } = await this.#client.call(target, { ...DESCRIBE, signal });
        if (!isCutOff) return target;
        lastResort ??= target;
        throw new Error('cut off');
      });
      previous = attempt;
      return attempt;
    });
    try {
      return await Promise.any(attempts);
    } catch (error) {
      if (lastResort !== undefined) return lastResort;
      const failures = (error as AggregateError).errors as Error[];
      const rejection = failures.find((failure) => failure instanceof TriptychError && !wasRemoved(failure));
      if (rejection !== undefined) throw new CommandError(rejection.message, { cause: rejection });
      const reasons = failures.map(({ message }) => message).join('; ') || 'none has been started; run triptych serve';
      throw new ClusterUnreachable(`no store node responds: ${reasons}`);
    } finally {
      found.abort();
    }
  }
}

const wasRemoved = (error: unknown): boolean => error instanceof TriptychError && error.reasonCode === 'removed';
