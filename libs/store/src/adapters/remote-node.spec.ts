import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { nodeId, PATTERNS } from '@app/contracts';
import { SimClock, systemClock, type Cancel, type Clock } from '@app/time';
import { tcpNetwork, WireServer, type WireIdentity } from '@app/wire';
import { firstValueFrom, lastValueFrom, of, type Observable } from 'rxjs';
import { expect, it, vi } from 'vitest';
import type { BackupRequest } from '../core/backup/backup-messages.js';
import { markBatch } from '../core/backup/mark.js';
import { encodeFileHeader, GroupWriter } from '../core/codec/log-record.js';
import { RemoteNode } from './remote-node.js';
import { ServedBackups, type ServedBackupsPorts } from './served-backups.js';
import { BackgroundScheduler } from '../node/background/background-scheduler.js';

const MINUTE_MS = 60_000;
const FILE = 'checkpoint-0000000000000007';
const identityOf = (name: string, role: string): WireIdentity => ({ clusterId: 'c', name, role, schemaHash: 'x' });

it('[B7] a node holds the files of a run for as long as others are copied, and hears no more of it afterwards', async () => {
  const directory = fs.mkdtempSync(path.join(tmpdir(), 'remote-node-'));
  fs.writeFileSync(path.join(directory, FILE), 'a checkpoint');
  const clock = new SimClock();
  const served = new ServedBackups({
    directory,
    clock,
    scheduler: new BackgroundScheduler(clock),
    node: {},
    engine: {},
  } as unknown as ServedBackupsPorts);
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

it('the rate limit covers verifying a copy as well as copying it', async () => {
  const [mark, group, name] = [{ id: 'mark', sentAtMs: 1 }, new GroupWriter(), 'log-0000000000000001'];
  const pieces = [encodeFileHeader('log', 1)];
  for (let lsn = 1; lsn <= 200; lsn++) {
    group.open(lsn, 1);
    group.add(lsn === 200 ? markBatch(mark) : [{ key: Uint8Array.of(1), value: new Uint8Array(20_000) }]);
    pieces.push(Buffer.from(group.finish()));
  }
  const segment = Buffer.concat(pieces);
  const server = new WireServer({
    identity: identityOf('a1', 'store'),
    network: tcpNetwork(),
    clock: systemClock,
    report: () => {},
  });
  server.handle(PATTERNS.backup, (payload): Observable<unknown> => {
    const request = payload as BackupRequest;
    if (request.kind === 'read') return of(segment.subarray(request.offset, request.offset + request.length));
    return of({ checkpoints: [], segments: [{ name, firstLsn: 1, sizeBytes: segment.length }] });
  });
  const directory = fs.mkdtempSync(path.join(tmpdir(), 'remote-node-'));
  // Time passes only in the pauses of the rate limit, and each pause ends at once.
  let nowMs = 0;
  const after = (delayMs: number, task: () => void): Cancel => {
    const dueMs = nowMs + delayMs;
    if (delayMs < MINUTE_MS) setImmediate(() => ((nowMs = Math.max(nowMs, dueMs)), task()));
    return () => {};
  };
  try {
    const port = await firstValueFrom(server.listen({ host: '127.0.0.1', port: 0 }));
    const node = await RemoteNode.begin({
      member: { node: nodeId('a1'), host: '127.0.0.1', port },
      identity: identityOf('backup', 'backup'),
      network: tcpNetwork(),
      run: 'one',
      bytesPerSecond: segment.length / 10,
      clock: { monotonicMs: () => nowMs, after } as Clock,
    });
    await node.mark(mark);
    for await (const sizeBytes of node.copy(null, mark, { old: directory, new: directory }))
      expect(sizeBytes).toBe(segment.length);
    await node.close();
    expect(nowMs / 1_000).toBeGreaterThan(19);
    expect(nowMs / 1_000).toBeLessThan(22);
  } finally {
    await lastValueFrom(server.drain(0), { defaultValue: null });
    fs.rmSync(directory, { recursive: true });
  }
});

it('a run begins although a busy machine misses the timeout of the first handshake', async () => {
  const tcp = tcpNetwork();
  const server = new WireServer({ identity: identityOf('a1', 'store'), network: tcp, clock: systemClock, report: () => {} });
  server.handle(PATTERNS.backup, () => of({ checkpoints: [] }));
  const connect = vi.fn<typeof tcp.connect>((address, events) => tcp.connect(address, events));
  connect.mockImplementationOnce((address) => tcp.connect(address, { opened() {}, received() {}, closed() {} }));
  try {
    const port = await firstValueFrom(server.listen({ host: '127.0.0.1', port: 0 }));
    const node = await RemoteNode.begin({
      member: { node: nodeId('a1'), host: '127.0.0.1', port },
      identity: identityOf('backup', 'backup'),
      network: { ...tcp, connect },
      run: 'one',
      bytesPerSecond: 1e9,
    });
    await node.close();
    expect(connect).toHaveBeenCalledTimes(2);
  } finally {
    await lastValueFrom(server.drain(0), { defaultValue: null });
  }
});
