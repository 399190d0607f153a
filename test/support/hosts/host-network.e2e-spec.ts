import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { lacks } from '../capability.js';
import type { Host } from './host.js';
import { HostNetwork, whyNoNamespaces } from './host-network.js';

async function runUntilPrinted(host: Host, script: string): Promise<void> {
  const command = host.start(process.execPath, '-e', script);
  await expect.poll(() => command.output(), { timeout: 30_000 }).toBe('done\n');
}

it.skipIf(lacks('namespaces', whyNoNamespaces()))(
  'a destroyed host is silent, although its connections are closing',
  async () => {
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-network-'));
    const network = await HostNetwork.create(directory);
    onTestFinished(() => network.destroy().then(() => rmSync(directory, { recursive: true })));
    const [lost, peer, observer] = [
      await network.add('lost.example', process.env),
      await network.add('peer.example', process.env),
      await network.add('observer.example', process.env),
    ];
    await runUntilPrinted(peer, "net.createServer().listen(80, () => console.log('done'))");
    await runUntilPrinted(lost, "net.connect(80, 'peer.example', () => console.log('done'))");
    // The kernel retransmits the unacknowledged FIN, and keeps the host's network stack alive for it.
    await network.dropPackets(peer);
    await lost.destroy();

    const connect = "net.connect(80, 'lost.example').on('error', ({ code }) => console.log(code))";
    expect((await observer.start(process.execPath, '-e', connect).ended).stdout).toBe('EHOSTUNREACH\n');
  },
);
