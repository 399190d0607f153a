/** Records the conditions of a run, so that it can be compared and repeated. */
import { spawnSync } from 'node:child_process';
import { availableParallelism, cpus, loadavg, release, totalmem, type as systemType } from 'node:os';
import path from 'node:path';
import { commandToRepeat, type DrillOptions } from '../drill-options.js';
import { readUserFile } from '../json-file.js';
import { readScript, withoutArguments } from '../script/drill-script.js';
import type { TestedCluster } from '../target/tested-cluster.js';

export type DrillEnvironment = ReturnType<typeof environmentOf>;

export function environmentOf({ about, zones, processes }: TestedCluster, options: DrillOptions) {
  const stores = processes.filter(({ role }) => role === 'store').length;
  const layout = stores > 0 && { zones: zones.length, nodesPerZone: Math.ceil(stores / zones.length) };
  const files = [options.script, options.slo, options.routes].flatMap((file) =>
    file === undefined
      ? []
      : [[path.basename(file), file === options.script ? scriptText(file) : readUserFile(file).toString()] as const],
  );
  return {
    date: new Date().toISOString(),
    commit: spawnSync('git', ['rev-parse', '--short', 'HEAD'], { encoding: 'utf8' }).stdout?.trim() || 'unknown',
    node: process.version,
    cpus: availableParallelism(),
    cpuModel: cpus()[0]?.model ?? 'unknown',
    memoryGiB: Math.round(totalmem() / 2 ** 30),
    system: `${systemType()} ${release()}`,
    /** One-minute load average at the start, which shows how busy the machine was with other work. */
    loadAverage: Math.round(10 * loadavg()[0]!) / 10,
    cluster: about,
    command: commandToRepeat({ ...options, ...layout }),
    ...(files.length > 0 && { files: Object.fromEntries(files) }),
  };
}

function scriptText(file: string): string {
  const content = readUserFile(file);
  const script = readScript(content, file);
  const hasCommands = script.steps.some(({ fault }) => fault.kind === 'exec');
  return hasCommands ? JSON.stringify(withoutArguments(script), null, 2) : content.toString();
}
