/** The store nodes of a running cluster into which a whole backup is restored. Every replica must acknowledge every row. */
import { readRing } from '@app/cluster-admin';
import { STORED_TABLES, SYSTEM_TABLE, type TriptychError } from '@app/contracts';
import type { Address } from '@app/environment';
import { waitUntil } from '@app/runtime';
import { indexesIn, ringOf, tokenOf, type NodeRestoreState } from '@app/store';
import { RestoreTarget, type RestoredRows } from '@app/store/adapters';
import { CommandError, type Output } from '@app/terminal';
import type { WireIdentity, WireNetwork } from '@app/wire';
import { countRows, inSlices } from './read-backup.js';

export interface TargetOptions {
  readonly seeds: readonly Address[];
  readonly identity: WireIdentity;
  readonly network: WireNetwork;
  /** How long to wait until all store nodes can take rows. Default: 60 s. */
  readonly readyTimeoutMs?: number;
}

const READY_TIMEOUT_MS = 60_000;
const POLL_MS = 200;

export class TargetCluster {
  readonly #nodes = new Map<string, RestoreTarget>();
  #storeId: string | undefined;

  constructor(
    private readonly options: TargetOptions,
    private readonly output: Output,
  ) {}

  /** The id from which the nodes derive their row hashes. It is known once any other method has completed. */
  get storeId(): string {
    return this.#storeId ?? this.options.identity.clusterId;
  }

  /** Waits until all store nodes can take rows, and returns their names. */
  async members(): Promise<string[]> {
    await this.#untilReady([], false);
    return [...this.#nodes.keys()];
  }

  /**
   * Checks that the cluster has no user data. Ignores the catalog and the settings, which a new cluster may already have.
   * @param isBlocked whether the nodes already reject clients. If so, the check first waits for the requests in flight.
   * @throws CommandError if a node has a row of a user, or the nodes are not ready in time
   */
  async requireEmpty(isBlocked: boolean): Promise<void> {
    const states = await this.#untilReady([], isBlocked);
    const table = states.flatMap(({ tablesWithRows }) => tablesWithRows).find((name) => name !== SYSTEM_TABLE);
    if (table === undefined) return;
    throw new CommandError(
      `the cluster is not empty: users have written to ${table}. Restore into a new cluster, or restore some lists with ` +
        '--user, --table or --undo-removals',
    );
  }

  /**
   * Merges all rows into all their replicas. It is safe to call this again after a failure.
   * @returns the number of lists, which excludes the cluster's own records
   * @throws CommandError
   */
  async fill(rows: RestoredRows): Promise<number> {
    const tables = STORED_TABLES.map(({ name }) => name).filter((table) => rows.rowsOf(table).next().done !== true);
    let total = 0;
    for (const table of tables) if (table !== SYSTEM_TABLE) total += await countRows(rows, table);
    const features = [...tables, ...(await rows.features())];
    const forRows = features.filter((name) => indexesIn([name]).length === 0);
    let states = await this.#untilReady(forRows, false);
    if (forRows.length < features.length) {
      if (states.every((one) => one.takesIndexes)) states = await this.#untilReady(features, false);
      else
        this.output.warn(
          'A store node runs 0.4.0, so the indexes are built only when the applications declare them after the upgrade.',
        );
    }
    const { ring: current, epochMark } = states[0]!;
    const takesRecords = states.every((one) => one.takesRecords) ? this.storeId : null;
    const ring = ringOf(current.members, current.replicationFactor);
    const progress = this.output.progress({ label: 'restoring', unit: 'lists', total });
    let done = 0;
    try {
      for (const table of tables) {
        for await (const key of inSlices(rows.rowsOf(table))) {
          const replicas = ring.replicas(tokenOf(key.table, key.row));
          for (const part of rows.partsOf(key, takesRecords))
            for (const { node } of replicas) await this.#nodes.get(node)!.add(part, epochMark);
          if (table !== SYSTEM_TABLE) progress.update({ done: ++done });
        }
      }
      await Promise.all([...this.#nodes.values()].map((node) => node.flush(epochMark)));
      return total;
    } catch (error) {
      const { code, message } = error as TriptychError;
      throw new CommandError(code === 'STORE_EPOCH_OLD' ? 'the membership changed during the restore' : message, {
        cause: error,
      });
    } finally {
      progress.end();
    }
  }

  close(): void {
    for (const node of this.#nodes.values()) node.close();
    this.#nodes.clear();
  }

  /** Waits until all nodes can take rows of the tables in `activate`, and agree on the membership. */
  #untilReady(activate: readonly string[], mustBeIdle: boolean): Promise<NodeRestoreState[]> {
    return waitUntil(() => this.#inspect(activate, mustBeIdle), {
      intervalMs: POLL_MS,
      timeoutMs: this.options.readyTimeoutMs ?? READY_TIMEOUT_MS,
      progress: this.output.progress({ label: 'waiting for the store nodes' }),
      onTimeout: (reason) => {
        throw new CommandError(`a restore needs every store node, but ${reason}`);
      },
    });
  }

  /** Connects to the current members. Returns the state of each, or the reason why they are not ready. */
  async #inspect(activate: readonly string[], mustBeIdle: boolean): Promise<NodeRestoreState[] | string> {
    this.close();
    const ring = await readRing(this.options.seeds, this.options).catch((error: unknown) => (error as Error).message);
    if (typeof ring === 'string') return ring;
    if (ring.members.length === 0) return 'the cluster has no members yet';
    for (const member of ring.members) this.#nodes.set(member.node, new RestoreTarget(member, this.options));
    const inspect = async ([name, node]: [string, RestoreTarget]): Promise<NodeRestoreState | string> => {
      try {
        const state = await node.inspect(activate);
        const reason = state.notReadyReason ?? (mustBeIdle && !state.isIdle ? 'it is still serving requests' : null);
        return reason === null ? state : `${name} is not ready: ${reason}`;
      } catch (error) {
        const { code, message } = error as TriptychError;
        if (code !== 'ROUTE_UNKNOWN' && code !== 'STORE_TABLE_UNKNOWN') return `${name} does not respond: ${message}`;
        throw new CommandError(`${name} runs a release that cannot restore into a running cluster: upgrade it`, { cause: error });
      }
    };
    const outcomes = await Promise.all([...this.#nodes].map(inspect));
    const reason = outcomes.find((outcome) => typeof outcome === 'string');
    if (reason !== undefined) return reason;
    const states = outcomes as NodeRestoreState[];
    this.#storeId = states[0]!.storeId;
    const isAgreed = states.every((one) => one.ring.epoch === ring.epoch && one.epochMark === states[0]!.epochMark);
    return isAgreed ? states : 'the store nodes do not agree on the membership yet';
  }
}
