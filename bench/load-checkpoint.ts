/**
 * Deletes the table of a stopped store node, and rebuilds it from the node's checkpoint and log. Prints the duration in seconds.
 *
 *     node load-checkpoint.js DIRECTORY CLUSTER_ID NODE_ID
 */
import { rmSync } from 'node:fs';
import path from 'node:path';
import { openLmdbEngine } from '@app/store/adapters';
import { systemClock } from '@app/time';

const [directory, clusterId, nodeId] = process.argv.slice(2) as [string, string, string];
rmSync(path.join(directory, 'live.table'));
const beganMs = performance.now();
const { engine } = openLmdbEngine({ directory, clusterId, nodeId, clock: systemClock });
const seconds = (performance.now() - beganMs) / 1_000;
await new Promise<void>((resolve, reject) => engine.close((error) => (error ? reject(error) : resolve())));
process.stdout.write(String(seconds));
