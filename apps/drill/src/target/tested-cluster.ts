/** The cluster that a drill loads and harms: one of its own, a running one, or just gateways whose URLs are known. */
import path from 'node:path';
import { unlessAborted } from '@app/runtime';
import { CommandError } from '@app/terminal';
import type { DrillOptions } from '../drill-options.js';
import type { UndoList } from '../faults/undo-list.js';
import type { DrillTargets } from '../script/named-drills.js';
import { ClusterTarget, type ClusterProcess, isNode, urlOf } from './cluster-target.js';
import { requireHealthy } from './healthy-cluster.js';
import { startOwnCluster } from './own-cluster.js';

/** Index of the zone that named drills harm. Not the first, which is first in everything else too. */
const HARMED_ZONE = 1;

export interface TestedCluster {
  readonly gateways: readonly string[];
  readonly zones: readonly string[];
  readonly cluster: ClusterTarget | null;
  /** Empty when only gateway URLs are known: then nothing can be harmed. */
  readonly processes: readonly ClusterProcess[];
  readonly targets: DrillTargets | null;
  readonly about: string;
  /** Whether the lists are in Apache Cassandra. */
  readonly isCassandra: boolean;
  /** For the load, if the gateways want one. */
  readonly token: string | undefined;
  readonly end: () => Promise<void>;
}

export interface ConnectPorts {
  /** The directory of the built programs. */
  readonly programs: string;
  readonly undoList: UndoList;
  /** Aborted when the user interrupts the drill. */
  readonly signal: AbortSignal;
  readonly log: (line: string) => void;
}

/** @throws CommandError if there is no such cluster, or it does not start; the reason of `signal` */
export async function connect(options: DrillOptions, { programs, undoList, signal, log }: ConnectPorts): Promise<TestedCluster> {
  const { data, target, zones, 'nodes-per-zone': nodesPerZone, engine, peak } = options;
  const token = process.env['TRIPTYCH_TOKEN'] || undefined;
  if (data === undefined && target !== undefined) {
    return {
      gateways: target,
      zones: target.map((_, index) => `zone-${String.fromCharCode(97 + index)}`),
      cluster: null,
      processes: [],
      targets: null,
      isCassandra: false,
      about: `${target.length} gateways at ${target.join(', ')}`,
      token,
      end: async () => {},
    };
  }
  let end = async (): Promise<void> => {};
  let directory = data;
  if (directory === undefined) {
    log(
      `starting a cluster of ${zones} zones with ${engine === 'cassandra' ? 'a node of Cassandra' : `${nodesPerZone} store nodes`} each`,
    );
    const own = startOwnCluster({
      entry: path.join(programs, 'cli', 'main.js'),
      zones,
      nodesPerZone,
      engine,
      log: (line) => /^(starting|loading|Loaded|warning|[Ff]etching)/.test(line) && log(`  ${line}`),
      onSpawn: (pid, at) => undoList.add({ kind: 'end', pid, directory: at }),
    });
    const started = await unlessAborted(own, signal);
    directory = started.directory;
    end = () => started.end();
  }
  const cluster = new ClusterTarget(directory);
  const { processes, supervisor, engine: used } = await cluster.status();
  if (data !== undefined && !peak) await requireHealthy(cluster, processes);
  const gateways = processes.filter(({ role }) => role === 'gateway');
  const harmed = gateways[Math.min(HARMED_ZONE, gateways.length - 1)]!;
  const nodes = processes.filter(isNode);
  const node = nodes.find(({ zone }) => zone === harmed.zone);
  return {
    gateways: target ?? gateways.map(urlOf),
    zones: gateways.map(({ zone, name }) => zone ?? name),
    cluster,
    processes,
    targets: { zone: harmed.zone!, gateway: harmed.name, node: node?.name ?? harmed.name },
    isCassandra: used === 'cassandra',
    about: `${gateways.length} zones, ${nodes.length} ${nodes[0]?.role === 'store' ? 'store nodes' : 'nodes of Cassandra'}${data === undefined ? ', started by the drill' : ` in ${directory}`}`,
    token: token ?? (supervisor?.auth === true ? await cluster.token() : undefined),
    end,
  };
}

/** The paths in a gateway's API description. @throws CommandError when it does not answer */
export async function pathsOf(gateway: string): Promise<string[]> {
  try {
    return Object.keys(((await (await fetch(`${gateway}/docs/json`)).json()) as { paths?: object }).paths ?? {});
  } catch (error) {
    const { message, cause } = error as Error;
    throw new CommandError(
      `cannot read the API description at ${gateway}/docs/json: ${(cause as NodeJS.ErrnoException | undefined)?.code ?? message}`,
    );
  }
}
