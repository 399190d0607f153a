/** A cluster of three zones in this process, as a machine elsewhere sees it: store nodes that it can only reach on their wire ports. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { BackupConfiguration } from '@app/environment';
import { FILM_TABLES, nodeId, zoneId, type Operation, type RingMember } from '@app/contracts';
import { restoreNodes } from '@app/store/adapters';
import { startNode, type ClusterMember, type RunningNode } from '@app/store/server';
import { tcpNetwork, type WireNetwork } from '@app/wire';
import { firstValueFrom } from 'rxjs';
import { freePortBlock } from '@app/local-cluster';
import { eventually } from '../../../local-cluster/src/testing/condition.js';
import { backUp, type BackupRequest } from '../create/create-restore-point.js';
import type { BackedUpCluster } from '../create/backed-up-cluster.js';
import { openBackup } from '../restore/choose-restore-point.js';
import { clusterOverWire, wirePorts } from '../create/cluster-over-wire.js';
import { runMachinesCommand } from '../machines-command.js';
import { exportTable } from '../restore/export.js';

const HOST = '127.0.0.1';
const ZONES = ['a', 'b', 'c'];
export const CLUSTER_ID = 'far';

export interface WireClusterOptions {
  readonly clusterId?: string;
  readonly networkOf?: (node: string) => WireNetwork;
}

export class WireCluster {
  /** What `backup` printed. */
  readonly said: string[] = [];
  readonly nodes = new Map<string, RunningNode>();
  #joiner: RingMember | null = null;

  private constructor(
    /** Removed at the end. The data of node a1 is in `a1`. */
    private readonly scratch: string,
    readonly members: readonly (ClusterMember & { readonly node: string })[],
    private readonly options: WireClusterOptions,
  ) {}

  static async start(options: WireClusterOptions = {}): Promise<WireCluster> {
    const cluster = await WireCluster.create(options);
    await cluster.startAll();
    return cluster;
  }

  /** None of its nodes runs yet. */
  static async create(options: WireClusterOptions = {}): Promise<WireCluster> {
    const port = await freePortBlock(HOST, ZONES.length);
    const members = ZONES.map((zone, index) => ({ node: `${zone}1`, zone: `zone-${zone}`, host: HOST, port: port + index }));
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
    const { zone } = this.members.find((member) => member.node === node)!;
    const { clusterId = CLUSTER_ID, networkOf = () => tcpNetwork() } = this.options;
    this.nodes.set(
      node,
      await startNode({
        zone,
        node,
        members: this.members,
        clusterId,
        directory: this.in(node),
        tables: FILM_TABLES,
        network: networkOf(node),
      }),
    );
  }

  async stopNode(node: string): Promise<void> {
    await this.nodes.get(node)?.stop(0);
    this.nodes.delete(node);
  }

  async add(...films: string[]): Promise<void> {
    for (const film of films) await this.write(film, { kind: 'add', value: new Uint8Array(0) });
  }

  remove(film: string): Promise<void> {
    return this.write(film, { kind: 'remove' });
  }

  /** Default: to ann's favorites. */
  async write(item: string, operation: Operation, row = { table: 'favorites', row: 'ann' }): Promise<void> {
    const [{ node, context }] = this.nodes.values() as unknown as [RunningNode];
    const { delta } = await firstValueFrom(node.prepare({ ...row, item, operation }, context()));
    await firstValueFrom(node.commit({ ...row, delta: delta! }, context()));
  }

  /** A row as a quorum has it: `item`, or `item=value` if it has a value. */
  async list(table = 'favorites', row = 'ann'): Promise<string[]> {
    const [{ node, context }] = this.nodes.values() as unknown as [RunningNode];
    const { items } = await firstValueFrom(node.list({ table, row, limit: 100, level: 'QUORUM' }, context()));
    return items.map(({ item, value }) => (value.length === 0 ? item : `${item}=${Buffer.from(value).toString()}`));
  }

  /** Starts node c2 and has it join. It stops before it has fetched its rows, so the change stays open until `startJoiner`. */
  async beginJoin(): Promise<void> {
    const port = await freePortBlock(HOST, 1);
    this.#joiner = { node: nodeId('c2'), zone: zoneId('zone-c'), region: 'local', host: HOST, port, weight: 1 };
    const change = { kind: 'join', member: this.#joiner } as const;
    await this.startJoiner();
    await new Promise<void>((resolve, reject) =>
      this.nodes.get('a1')!.node.members.change(change, 'test', 10_000, (answer) => {
        this.nodes.get('c2')!.node.stop();
        if (answer.ok) resolve();
        else reject(new Error(answer.reason));
      }),
    );
    await this.stopNode('c2');
    await this.allReach('joint');
  }

  async startJoiner(): Promise<void> {
    const {
      members,
      options: { clusterId = CLUSTER_ID },
    } = this;
    this.nodes.set(
      'c2',
      await startNode({ ...this.#joiner!, members, clusterId, directory: this.in('c2'), tables: FILM_TABLES }),
    );
  }

  async allReach(phase: 'joint' | 'stable'): Promise<void> {
    const isReached = (): boolean => [...this.nodes.values()].every(({ node }) => node.members.status().phase === phase);
    await eventually(`all nodes are in a ${phase} epoch`, isReached, 60_000);
  }

  /** Replaces the data of all nodes, which must be stopped, with the lists of that time in the backup. */
  async restoreNodes(atMs: number): Promise<void> {
    const { chainsIn } = await openBackup(this.in('backup'), atMs, null, () => {});
    const nodes = this.members.map(({ node, zone, host, port }) => ({
      member: { node: nodeId(node), zone: zoneId(zone), region: 'local', host, port, weight: 1 },
      directory: this.in(node),
    }));
    for (const { directory } of nodes) fs.rmSync(directory, { recursive: true });
    const cluster = { clusterId: this.options.clusterId ?? CLUSTER_ID, replicationFactor: ZONES.length, tables: FILM_TABLES };
    await restoreNodes({ ...cluster, nodes, chains: chainsIn(this.in('fetched')), scratch: this.in('scratch') });
  }

  /** Runs `triptych backup` or `triptych restore`. @returns what it printed   @throws what it throws, or if it exits with an error */
  async run(...words: string[]): Promise<string[]> {
    const said: string[] = [];
    const seeds = this.members.map(({ host, port }) => `${host}:${port}`).join();
    const environment = { TRIPTYCH_CLUSTER_ID: this.options.clusterId ?? CLUSTER_ID, TRIPTYCH_SEEDS: seeds };
    const code = await runMachinesCommand(words, environment, null, (line) => said.push(line));
    if (code !== 0) throw new Error(`exit code ${code}`);
    return said;
  }

  /** What one node has of the list by itself. */
  async filmsOn(node: string): Promise<string[]> {
    const { node: store, context } = this.nodes.get(node)!;
    const { items } = await firstValueFrom(store.list({ table: 'favorites', row: 'ann', limit: 100, level: 'ONE' }, context()));
    return items.map(({ item }) => item);
  }

  async backedUp(settings: Partial<BackupConfiguration> = {}): Promise<BackedUpCluster> {
    const seeds = this.members.map(({ host, port }) => ({ host, port }));
    const configuration: BackupConfiguration = { clusterId: CLUSTER_ID, nodeId: 'backup', seeds, keyFile: null, ...settings };
    return clusterOverWire(configuration, await wirePorts(configuration, null, 1e9));
  }

  /** @returns the time of the restore point, ms since 1970 */
  async backUp(more: Partial<BackupRequest> = {}, settings: Partial<BackupConfiguration> = {}): Promise<number> {
    const cluster = await this.backedUp(settings);
    return backUp({
      cluster,
      to: this.in('backup'),
      keyFile: null,
      keepMs: null,
      print: (line) => void this.said.push(line),
      ...more,
    });
  }

  /** The films in the backup. @param atMs default: the last restore point */
  async films(atMs: number | null = null): Promise<string[]> {
    const lines: string[] = [];
    await exportTable(
      'favorites',
      { backup: this.in('backup'), keyFile: null, atMs, warn: (line) => this.said.push(line) },
      (line) => lines.push(line),
    );
    return lines.map((line) => (JSON.parse(line) as { item: string }).item);
  }

  async end(): Promise<void> {
    for (const node of [...this.nodes.keys()]) await this.stopNode(node);
    fs.rmSync(this.scratch, { recursive: true });
  }
}
