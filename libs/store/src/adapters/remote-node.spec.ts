import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { nodeId, PATTERNS } from '@app/contracts';
import { SimClock, systemClock } from '@app/time';
import { tcpNetwork, WireServer, type WireIdentity } from '@app/wire';
import { firstValueFrom, lastValueFrom, of, type Observable } from 'rxjs';
import { expect, it, vi } from 'vitest';
import type { BackupRequest } from '../core/backup/backup-messages.js';
import { RemoteNode } from './remote-node.js';
import { ServedBackups, type ServedBackupsPorts } from './served-backups.js';

const MINUTE_MS = 60_000;
const FILE = 'checkpoint-0000000000000007';
const identityOf = (name: string, role: string): WireIdentity => ({ clusterId: 'c', name, role, schemaHash: 'x' });

it('[B7] a node holds the files of a run for as long as others are copied, and hears no more of it afterwards', async () => {
  const directory = fs.mkdtempSync(path.join(tmpdir(), 'remote-node-'));
  fs.writeFileSync(path.join(directory, FILE), 'a checkpoint');
  const clock = new SimClock();
  const served = new ServedBackups({ directory, clock, node: {}, engine: {} } as unknown as ServedBackupsPorts);
  const server = new WireServer({
    identity: identityOf('a1', 'store'),
    network: tcpNetwork(),
    clock: systemClock,
    report: () => {},
  });
  const requests: string[] = [];
  server.handle(PATTERNS.backup, (payload): Observable<unknown> => {
    const request = payload as BackupRequest;
    requests.push(request.kind);
    return request.kind === 'mark' ? of({ segments: [{ name: FILE, firstLsn: 1, sizeBytes: 12 }] }) : served.answer(request);
  });
  try {
    const port = await firstValueFrom(server.listen({ host: '127.0.0.1', port: 0 }));
    const node = await RemoteNode.begin({
      member: { node: nodeId('a1'), host: '127.0.0.1', port },
      identity: identityOf('backup', 'backup'),
      network: tcpNetwork(),
      run: 'one',
      bytesPerSecond: 1e9,
      clock,
    });
    await node.mark({ id: 'mark', sentAtMs: 1 });
    for (let minute = 1; minute <= 12; minute++) {
      clock.advance(MINUTE_MS);
      await vi.waitUntil(() => requests.length === 2 + minute, { timeout: 10_000 });
    }
    expect(await firstValueFrom(served.answer({ kind: 'read', run: 'one', name: FILE, offset: 2, length: 5 }))).toEqual(
      Buffer.from('check'),
    );
    await node.close();
    clock.advance(3 * MINUTE_MS);
    expect(requests).toEqual(['begin', 'mark', ...Array.from({ length: 12 }, () => 'read'), 'end']);
  } finally {
    await lastValueFrom(server.drain(0), { defaultValue: null });
    served.close();
    fs.rmSync(directory, { recursive: true });
  }
});
