/** A cluster of store nodes in this process, one per zone, which a backup reaches on their wire ports. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type BackedUpCluster, connectCluster } from '@app/cluster-admin';
import { STORED_TABLES, type Operation, type RingMember } from '@app/contracts';
import type { Environment } from '@app/environment';
import { restoreNodes } from '@app/store/adapters';
import { startNode, type RunningNode } from '@app/store/server';
import { plainOutput } from '@app/terminal';
import { tcpNetwork, type WireNetwork } from '@app/wire';
import { firstValueFrom } from 'rxjs';
import { freePortBlock } from '@app/local-cluster';
import { eventually } from '../../../local-cluster/src/testing/condition.js';
import { backUp, type Run } from '../create/create-restore-point.js';
import { openBackup, type BackupSource } from '../restore/choose-restore-point.js';
import { exportTable } from '../restore/export.js';
import { memberOf } from './members.js';

const HOST = '127.0.0.1';
export const CLUSTER_ID = 'far';

export interface WireClusterOptions {
  readonly clusterId?: string;
  /** Defaults to the cluster id. */
  readonly storeId?: string;
  readonly zones?: readonly string[];
  readonly networkOf?: (node: string) => WireNetwork;
}

export class WireCluster {
  /** The lines written to `output`. */
  readonly printed: string[] = [];
  readonly output = plainOutput((line) => this.printed.push(line));
  readonly nodes = new Map<string, RunningNode>();
  #joiner: RingMember | null = null;

  private constructor(
    /** A temporary directory, which `end` removes. Each node keeps its data in a subdirectory named after the node. */
    private readonly scratch: string,
    readonly members: readonly RingMember[],
    private readonly options: Required<WireClusterOptions>,
  ) {}

  static async start(options: WireClusterOptions = {}): Promise<WireCluster> {
    const cluster = await WireCluster.create(options);
    await cluster.startAll();
    return cluster;
  }

  /** Starts a cluster of one node. Its backups include the keys in the file `secret`. */
  static async startOne(): Promise<WireCluster> {
    const cluster = await WireCluster.start({ zones: ['a'] });
    fs.writeFileSync(cluster.in('secret'), `${'ab'.repeat(32)}\n`, { mode: 0o600 });
    return cluster;
  }

  /** Creates a cluster without starting its nodes. */
  static async create(given: WireClusterOptions = {}): Promise<WireCluster> {
    const options = {
      clusterId: CLUSTER_ID,
      storeId: given.clusterId ?? CLUSTER_ID,
      zones: ['a', 'b', 'c'],
      networkOf: () => tcpNetwork(),
      ...given,
    };
    const port = await freePortBlock(HOST, options.zones.length);
    const members = options.zones.map((zone, index) => memberOf(`${zone}1`, zone, port + index));
    return new WireCluster(fs.mkdtempSync(path.join(tmpdir(), 'wire-cluster-')), members, options);
  }

  async startAll(): Promise<void> {
    await Promise.all(this.members.map(({ node }) => this.startNode(node)));
    await this.allVote();
  }

  async allVote(): Promise<void> {
    await eventually('all nodes vote', () => [...this.nodes.values()].every(({ node }) => node.standing !== 'unknown'), 60_000);
  }

  in(...parts: string[]): string {
    return path.join(this.scratch, ...parts);
  }

  async startNode(node: string): Promise<void> {
    const { members } = this;
    const { clusterId, storeId, networkOf } = this.options;
    const member = members.find((one) => one.node === node) ?? this.#joiner!;
    const options = {
      ...member,
      members,
      clusterId,
      storeId,
      directory: this.in(node),
      tables: STORED_TABLES,
      network: networkOf(node),
    };
    this.nodes.set(node, await startNode(options));
  }

  async stopNode(node: string): Promise<void> {
    await this.nodes.get(node)?.stop(0);
    this.nodes.delete(node);
  }

  async add(...films: string[]): Promise<void> {
    for (const film of films) await this.write(film, { kind: 'add', value: new Uint8Array(0) });
  }

  /** Adds a film, and makes the first node write a checkpoint. From the second checkpoint on, the node trims its log. */
  async addWithCheckpoint(film: string): Promise<void> {
    const { engine } = this.nodes.get('a1')!;
    const before = engine.stats().checkpoints;
    engine.takeCheckpoint();
    await this.add(film);
    await eventually('the checkpoint is complete', () => engine.stats().checkpoints > before, 30_000);
  }

  /** Runs one purge on the first node. */
  async purge(): Promise<void> {
    const outcome = await new Promise<number | Error>((resolve) => this.nodes.get('a1')!.engine.purge!(resolve));
    if (outcome instanceof Error) throw outcome;
  }

  readonly remove = (film: string): Promise<void> => this.write(film, { kind: 'remove' });
  readonly filmsOn = (node: string): Promise<string[]> => this.list('favorites', 'ann', node);

  /** Returns the digest of ann's favorites on one node. */
  digestOn(node: string): string {
    return Buffer.from(this.nodes.get(node)!.node.rows.digest({ table: 'favorites', row: 'ann' })).toString('hex');
  }

  /** Writes to ann's favorites by default. */
  async write(item: string, operation: Operation, row = { table: 'favorites', row: 'ann' }): Promise<void> {
    const [{ node, context }] = this.nodes.values() as unknown as [RunningNode];
    const { delta } = await firstValueFrom(node.prepare({ ...row, item, operation }, context()));
    if (delta !== null) await firstValueFrom(node.commit({ ...row, delta }, context()));
  }

  /**
   * Reads a row at QUORUM, or from a single node if `only` names one. Each entry is `item`, or `item=value` if the item has a
   * value.
   */
  async list(table = 'favorites', row = 'ann', only?: string): Promise<string[]> {
    const { node, context } = only === undefined ? [...this.nodes.values()][0]! : this.nodes.get(only)!;
    const { items } = await firstValueFrom(node.list({ table, row, limit: 100, level: only ? 'ONE' : 'QUORUM' }, context()));
    return items.map(({ item, value }) => (value.length === 0 ? item : `${item}=${Buffer.from(value).toString()}`));
  }

  /** Makes node c2 join, and stops it before it has fetched its rows. The change remains open until c2 is started again. */
  async beginJoin(): Promise<void> {
    this.#joiner = memberOf('c2', 'c', await freePortBlock(HOST, 1));
    const change = { kind: 'join', member: this.#joiner } as const;
    await this.startNode('c2');
    await new Promise<void>((resolve, reject) =>
      this.nodes.get('a1')!.node.members.change(change, 'test', 10_000, (response) => {
        this.nodes.get('c2')!.node.stop();
        if (response.ok) resolve();
        else reject(new Error(response.reason));
      }),
    );
    await this.stopNode('c2');
    await this.allReach('joint');
  }

  async allReach(phase: 'joint' | 'stable'): Promise<void> {
    const isReached = (): boolean => [...this.nodes.values()].every(({ node }) => node.members.status().phase === phase);
    await eventually(`all nodes are in a ${phase} epoch`, isReached, 60_000);
  }

  /** Replaces the data of all nodes, which must be stopped, with the backup's lists as of `atMs`. They still know their backups. */
  async restoreNodes(atMs: number): Promise<void> {
    const { chainsIn } = await openBackup({ backup: this.in('backup'), atMs }, this.output.warn);
    const nodes = this.members.map((member) => ({ member, directory: this.in(member.node) }));
    const { records } = JSON.parse(fs.readFileSync(this.in('a1/backups.json'), 'utf8')) as { records: unknown };
    for (const { directory } of nodes) fs.rmSync(directory, { recursive: true });
    const cluster = { clusterId: this.options.clusterId, replicationFactor: nodes.length, tables: STORED_TABLES };
    await restoreNodes({ ...cluster, nodes, chains: chainsIn(this.in('fetched')), scratch: this.in('scratch') });
    fs.writeFileSync(this.in('a1/backups.json'), JSON.stringify({ records }));
  }

  /**
   * Starts a second cluster from copies of all data directories. This one must be stopped, because both have the same addresses.
   * @param kind a node recognizes a copy of files, but not a snapshot of its volume
   */
  async copy(kind: 'files' | 'snapshot'): Promise<WireCluster> {
    const copy = new WireCluster(fs.mkdtempSync(path.join(tmpdir(), 'wire-cluster-')), this.members, this.options);
    for (const { node } of this.members) {
      fs.cpSync(this.in(node), copy.in(node), { recursive: true });
      const { ino, birthtimeMs } = fs.statSync(copy.in(node, 'LOCK'));
      const identity = JSON.parse(fs.readFileSync(copy.in(node, 'identity.json'), 'utf8')) as object;
      const fingerprint = `${ino}-${Math.floor(birthtimeMs)}`;
      if (kind === 'snapshot') fs.writeFileSync(copy.in(node, 'identity.json'), JSON.stringify({ ...identity, fingerprint }));
    }
    await copy.startAll();
    return copy;
  }

  async stopAll(): Promise<void> {
    for (const node of [...this.nodes.keys()]) await this.stopNode(node);
  }

  /** The variables with which a command reaches this cluster. */
  get environment(): Environment {
    return {
      TRIPTYCH_CLUSTER_ID: this.options.clusterId,
      TRIPTYCH_SEEDS: this.members.map(({ host, port }) => `${host}:${port}`).join(),
      ...(fs.existsSync(this.in('secret')) && { TRIPTYCH_SECRET_FILE: this.in('secret') }),
    };
  }

  backedUp(variables: Environment = {}): Promise<BackedUpCluster> {
    return connectCluster(undefined, { ...this.environment, ...variables }).readForBackup(null);
  }

  /** The defaults of `backUp`. */
  get request(): Omit<Run, 'cluster'> {
    const { output } = this;
    return { to: this.in('backup'), keyFile: null, keepMs: null, everyMs: null, bytesPerSecond: 1e9, output, details: output };
  }

  /** Returns the time of the new restore point, in ms since 1970. */
  async backUp(more: Partial<Run> = {}, variables: Environment = {}): Promise<number> {
    return backUp({ ...this.request, cluster: more.cluster ?? (await this.backedUp(variables)), ...more });
  }

  /** Returns the films in a backup; by default, at the last restore point of the default backup. */
  async films(source: Partial<BackupSource> = {}): Promise<string[]> {
    const films: string[] = [];
    const print = (line: string): void => void films.push((JSON.parse(line) as { item: string }).item);
    // A source of erasure records keeps the warning about missing records out of `printed`.
    const erasures = [{ name: 'a file', erasures: [] }];
    await exportTable('favorites', { backup: this.in('backup'), atMs: null, erasures, ...source }, { ...this.output, print });
    return films;
  }

  async end(): Promise<void> {
    await this.stopAll();
    fs.rmSync(this.scratch, { recursive: true });
  }
}
