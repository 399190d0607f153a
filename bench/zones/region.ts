/** Three zones and the network of the devices, in namespaces that have no route to the machine's network. */
import { mkdtempSync } from 'node:fs';
import { Agent, type ClientRequestArgs } from 'node:http';
import path from 'node:path';
import type { Duplex } from 'node:stream';
import { Dialer } from '../../test/support/hosts/dialer.js';
import { HostNetwork } from '../../test/support/hosts/host-network.js';
import type { Bench } from '../bench.js';
import type { Workload } from '../comparison/workload.js';
import { Zone } from './zone.js';

export interface Region {
  readonly network: HostNetwork;
  readonly zones: readonly Zone[];
  /** Returns an agent whose connections come from the devices' network. It is destroyed with the region, if not before. */
  readonly newAgent: () => Agent;
}

/** A system that serves the favorites API in every zone of a region. */
export interface Deployment {
  /**
   * Waits until every zone serves, and the system can survive the loss of a zone.
   * @returns the zones whose loss is measured, by the name of their role
   */
  untilHealthy(): Promise<Readonly<Record<string, Zone>>>;
  /** Stores the workload's initial lists. */
  fill(workload: Workload): Promise<void>;
  /** Takes a checkpoint, if that changes what the system replicates. */
  checkpoint?(): Promise<void>;
}

export interface System {
  readonly name: string;
  deploy(bench: Bench, region: Region): Promise<Deployment>;
}

export const HEALTHY = { intervalMs: 200, timeoutMs: 180_000 };

class DialingAgent extends Agent {
  constructor(private readonly dialer: Dialer) {
    super({ keepAlive: true });
  }

  override createConnection({ host, port }: ClientRequestArgs, settle: (error: Error | null, socket: Duplex) => void): undefined {
    this.dialer.connect(host!, Number(port)).then(
      (socket) => settle(null, socket.setNoDelay()),
      (error: Error) => settle(error, undefined as never),
    );
  }
}

/**
 * Deploys the system in a new region, and destroys the region after `use`.
 * @param roundTripMs between two zones
 */
export async function withDeployment<T>(
  bench: Bench,
  system: System,
  roundTripMs: number,
  use: (region: Region, deployment: Deployment) => Promise<T>,
): Promise<T> {
  const network = await HostNetwork.create(mkdtempSync(path.join(bench.directory, 'region-')));
  const zones: Zone[] = [];
  const agents: Agent[] = [];
  try {
    const environment = { PATH: process.env['PATH'] };
    for (const name of ['a', 'b', 'c']) {
      // A packet passes the cables of two zones.
      const host = await network.add(name, environment, roundTripMs / 2);
      const { stdout } = await host.start('ip', '-4', '-oneline', 'address', 'show', 'eth0').ended;
      zones.push(new Zone(host, /inet ([\d.]+)/.exec(stdout)![1]!));
    }
    const dialer = new Dialer(await network.add('devices', environment));
    const region = { network, zones, newAgent: () => agents[agents.push(new DialingAgent(dialer)) - 1]! };
    return await use(region, await system.deploy(bench, region));
  } catch (error) {
    for (const zone of zones) bench.log(`${system.name}, zone ${zone.name}:\n${zone.logTail()}`);
    throw error;
  } finally {
    for (const agent of agents) agent.destroy();
    await network.destroy();
  }
}
