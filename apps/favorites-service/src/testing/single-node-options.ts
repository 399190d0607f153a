import path from 'node:path';
import { nodeId, zoneId } from '@app/contracts';
import type { StoreConfiguration } from '@app/environment';
import { pino } from 'pino';
import type { StoreNodeOptions } from '../store-node-options.js';
import { HOST } from './store-client.js';

/** Returns the options of `a1`, the only member of `cluster-1`. It keeps its data under `directory`, and logs nothing. */
export function singleNodeOptions(directory: string, over: Partial<StoreConfiguration> = {}): StoreNodeOptions {
  const [node, zone] = [nodeId('a1'), zoneId('zone-a')];
  return {
    configuration: {
      nodeId: node,
      zone,
      region: 'local',
      host: HOST,
      clusterId: 'cluster-1',
      logLevel: 'silent',
      warmsUp: false,
      adminPort: 0,
      wirePort: 0,
      secretFile: 'unused',
      adminTokenFile: 'unused',
      members: [{ node, zone, region: 'local', host: HOST, port: 1, weight: 1 }],
      seeds: [],
      replicationFactor: 1,
      survive: 'nothing',
      dataDirectory: path.join(directory, 'data'),
      faults: true,
      durability: 'commit',
      periodicSyncMs: 10_000,
      ...over,
    },
    adminToken: () => 'unused',
    log: pino({ level: 'silent' }),
    die: (why) => {
      throw new Error(why);
    },
    release: null,
    tracing: null,
    signal: new AbortController().signal,
  };
}
