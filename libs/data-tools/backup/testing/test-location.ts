/** The location of a backup in a test, which can be a directory or a bucket, with ways to harm its files. */
import fs from 'node:fs';
import { onTestFinished, vi } from 'vitest';
import { S3Server } from './s3-server.js';
import type { WireCluster } from './wire-cluster.js';

export const LOCATION_KINDS = ['directory', 'bucket'] as const;

export interface TestLocation {
  readonly to: string;
  readonly keyFile: string | null;
  readonly names: () => string[];
  readonly remove: (name: string) => void;
  readonly corrupt: (name: string) => void;
}

const flipped = (bytes: Uint8Array): Buffer => Buffer.from(bytes.map((byte, at) => (at === 60 ? byte ^ 1 : byte)));

export async function testLocation(kind: (typeof LOCATION_KINDS)[number], cluster: WireCluster): Promise<TestLocation> {
  if (kind === 'directory') {
    const to = cluster.in('backup');
    return {
      to,
      keyFile: null,
      names: () => (fs.existsSync(to) ? fs.readdirSync(to, { recursive: true, encoding: 'utf8' }) : []),
      remove: (name) => fs.rmSync(`${to}/${name}`, { recursive: true, force: true }),
      corrupt: (name) => fs.writeFileSync(`${to}/${name}`, flipped(fs.readFileSync(`${to}/${name}`))),
    };
  }
  const server = await S3Server.start();
  const { objects } = server;
  for (const [name, value] of Object.entries(server.environment)) vi.stubEnv(name, value);
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await server.stop();
  });
  return {
    to: 's3://films',
    keyFile: cluster.in('key'),
    names: () => [...objects.keys()],
    remove: (name) => void objects.delete(name),
    corrupt: (name) => void objects.set(name, { ...objects.get(name)!, bytes: flipped(objects.get(name)!.bytes) }),
  };
}
