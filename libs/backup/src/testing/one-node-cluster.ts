/** A cluster of one store node in this process, with what `backup` needs of it: its data directory, and the admin call that writes a mark. */
import fs from 'node:fs';
import { createServer, type Server } from 'node:http';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { FILM_TABLES, nodeId, zoneId } from '@app/contracts';
import { backupStanding, type Mark } from '@app/store';
import { answerCompleted, answerMark } from '@app/store/adapters';
import { startNode, type RunningNode } from '@app/store/server';
import { systemClock } from '@app/time';
import { firstValueFrom } from 'rxjs';
import type { ClusterRecord, ProcessRecord } from '@app/cluster-admin';
import { eventually } from '../../../local-cluster/src/testing/condition.js';
import type { BackedUpCluster } from '../create/backed-up-cluster.js';
import { backUp, type BackupRequest } from '../create/create-restore-point.js';
import { clusterOnDisk } from '../create/cluster-on-disk.js';
import { exportTable } from '../restore/export.js';

export class OneNodeCluster {
  /** What `backup` printed. */
  readonly said: string[] = [];
  readonly print = (line: string): void => void this.said.push(line);

  private constructor(
    /** Removed at the end. The node's data is in `data`. */
    private readonly scratch: string,
    private readonly node: RunningNode,
    private readonly admin: Server,
  ) {}

  static async start(): Promise<OneNodeCluster> {
    const scratch = fs.mkdtempSync(path.join(tmpdir(), 'one-node-'));
    const directory = path.join(scratch, 'data');
    const node = await startNode({ zone: 'zone-a', node: 'a1', clusterId: 'one', directory, tables: FILM_TABLES });
    const respond = async (url: string | undefined, body: string): Promise<unknown> => {
      if (url === '/admin/backup-standing') return backupStanding(node.node);
      const mark = JSON.parse(body) as Mark;
      return url === '/admin/marks'
        ? firstValueFrom(answerMark(node, mark))
        : firstValueFrom(answerCompleted(node, mark.sentAtMs, systemClock));
    };
    await eventually('the node votes', () => node.node.standing !== 'unknown', 30_000);
    const admin = createServer((request, response) => {
      void text(request).then(async (body) => response.end(JSON.stringify(await respond(request.url, body))));
    });
    await once(admin.listen(0, '127.0.0.1'), 'listening');
    const cluster = new OneNodeCluster(scratch, node, admin);
    fs.writeFileSync(cluster.in('secret'), `${'ab'.repeat(32)}\n`, { mode: 0o600 });
    fs.writeFileSync(cluster.in('token'), 'admin', { mode: 0o600 });
    return cluster;
  }

  in(...parts: string[]): string {
    return path.join(this.scratch, ...parts);
  }

  /** As the supervisor tells it. */
  get record(): ClusterRecord {
    const { port } = this.admin.address() as AddressInfo;
    const store: ProcessRecord = {
      name: nodeId('a1'),
      role: 'store',
      zone: zoneId('zone-a'),
      region: 'local',
      host: '127.0.0.1',
      port: 1,
      adminPort: port,
      dataDirectory: this.in('data'),
      pid: null,
      state: 'running',
      since: '',
      exit: null,
    };
    return { format: 1, clusterId: 'one', zones: 1, nodesPerZone: 1, replicationFactor: 1, supervisor: null, processes: [store] };
  }

  async add(...films: string[]): Promise<void> {
    const { node, context } = this.node;
    const row = { table: 'favorites', row: 'ann' };
    for (const item of films) {
      const { delta } = await firstValueFrom(
        node.prepare({ ...row, item, operation: { kind: 'add', value: new Uint8Array(0) } }, context()),
      );
      await firstValueFrom(node.commit({ ...row, delta: delta! }, context()));
    }
  }

  /** Adds a film, and has the node write a checkpoint. With the second one, it removes the log before the first. */
  async addWithCheckpoint(film: string): Promise<void> {
    const { engine } = this.node;
    const before = engine.stats().checkpoints;
    engine.takeCheckpoint();
    await this.add(film);
    await eventually('the checkpoint is complete', () => engine.stats().checkpoints > before, 30_000);
  }

  /** @param changes to what `backup` finds */
  backedUp(changes: Partial<ClusterRecord> = {}): Promise<BackedUpCluster> {
    const files = { secretFile: this.in('secret'), adminTokenFile: this.in('token'), authKeyFile: this.in('auth.key') };
    return clusterOnDisk({ ...this.record, ...changes }, files);
  }

  /** With which `backup` would be run, but for the cluster. */
  get request(): Omit<BackupRequest, 'cluster'> {
    return { to: this.in('backup'), keyFile: null, keepMs: null, print: this.print };
  }

  async backUp(more: Partial<BackupRequest> = {}): Promise<void> {
    await backUp({ cluster: await this.backedUp(), ...this.request, ...more });
  }

  /** The films of a backup. */
  async films(backup: string = this.in('backup'), keyFile: string | null = null, atMs: number | null = null): Promise<string[]> {
    const lines: string[] = [];
    await exportTable('favorites', { backup, keyFile, atMs, warn: this.print }, (line) => lines.push(line));
    return lines.map((line) => (JSON.parse(line) as { item: string }).item);
  }

  async end(): Promise<void> {
    this.admin.close();
    await this.node.stop(0);
    fs.rmSync(this.scratch, { recursive: true });
  }
}
