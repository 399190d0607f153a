import path from 'node:path';
import { PLATFORM_SYSTEM_ROWS, STORED_TABLES } from '@app/contracts';
import { ConfigurationError } from '@app/environment';
import { FILM_SYSTEM_ROWS } from '@app/films/system-rows';
import { checkLayout, imbalancesOf, initialMembership } from '@app/store';
import { directoryMemoryIn, openOrSetAside } from '@app/store/adapters';
import type { StartNodeOptions } from '@app/store/server';
import { type Clock, systemClock } from '@app/time';
import { type ConfigurableModuleOptionsFactory, Inject, Injectable } from '@nestjs/common';
import { STORE_NODE_OPTIONS, type StoreNodeOptions } from '../store-node-options.js';
import { NodeFaults } from './node-faults.js';
import { NodeNetwork } from './node-network.js';
import { isStarvedOfCpu, warmUp } from './warm-up.js';

/** Checks the layout, opens the storage and warms up. `StoreModule` then creates the node from the resulting options. */
@Injectable()
export class NodeSetup implements ConfigurableModuleOptionsFactory<StartNodeOptions, 'create'> {
  constructor(
    @Inject(STORE_NODE_OPTIONS) private readonly options: StoreNodeOptions,
    private readonly network: NodeNetwork,
    private readonly faults: NodeFaults,
  ) {}

  async create(): Promise<StartNodeOptions> {
    const { configuration, release, tracing, log, signal } = this.options;
    const { nodeId: node, wirePort: port, dataDirectory: directory, durability } = configuration;
    const { tls, wire } = this.network;
    const clock = this.faults.injectable?.clock ?? systemClock;
    this.#checkLayout();
    const opened = this.#openStorage(clock);
    if (tls?.state().mode !== 'required')
      log.warn('there is no access control: anyone who can reach this node can read and change every row');
    if (configuration.faults) log.warn('faults can be injected through the admin port: do not use this in production');
    if (configuration.warmsUp && isStarvedOfCpu()) log.info('skipped the warm-up, because the machine is overloaded');
    else if (configuration.warmsUp) await warmUp(directory, log, signal);
    return {
      ...configuration,
      node,
      port,
      directory,
      tables: STORED_TABLES.map((table) => (table.name === 'favorites' ? { ...table, durability } : table)),
      systemRows: [...FILM_SYSTEM_ROWS, ...PLATFORM_SYSTEM_ROWS],
      opened,
      directoryMemory: this.#directoryMemory(),
      clock,
      release: release ?? undefined,
      network: wire,
      ...(tls && { regionNetworkOf: (clusterId) => this.network.tlsTo(clusterId) }),
      tracing: tracing ?? undefined,
      faults: this.faults.injectable?.links,
      onConnection: (event) => this.network.onOutgoing(event),
      report: (report) => this.network.report(report),
    };
  }

  #checkLayout(): void {
    const { configuration, log } = this.options;
    const { nodeId, members, replicationFactor, survive } = configuration;
    const layout = checkLayout(members, replicationFactor, survive);
    if (!layout.ok) throw new ConfigurationError(`this layout cannot hold the data: ${layout.reason}`);
    const overZones = checkLayout(members, replicationFactor, 'zone');
    if (!overZones.ok) log.warn({ reason: overZones.reason }, 'this layout does not survive the loss of a zone');
    const unbalanced = imbalancesOf(initialMembership(members, replicationFactor, survive)).find(({ node }) => node === nodeId);
    if (unbalanced !== undefined)
      log.warn(unbalanced, 'the share of rows on this node does not match its weight, because each zone needs a replica');
  }

  /** The agent's directory is the only place that a node has outside its data directory. */
  #directoryMemory(): StartNodeOptions['directoryMemory'] {
    const { configuration, log } = this.options;
    const { agent, dataDirectory } = configuration;
    if (agent === undefined) return undefined;
    return directoryMemoryIn(path.join(agent.directory, 'last-store'), dataDirectory, (err) =>
      log.error({ err }, 'could not record which store this node has'),
    );
  }

  #openStorage(clock: Clock): StartNodeOptions['opened'] {
    const { configuration, log } = this.options;
    const { nodeId, clusterId, storeId, dataDirectory, durability, periodicSyncMs } = configuration;
    const settings = { periodicSyncMs, cutsTail: durability === 'periodic' };
    const { wrapDisk } = this.faults;
    const opened = openOrSetAside({ directory: dataDirectory, clusterId, storeId, nodeId, clock, settings, wrapDisk });
    if (opened.setAside !== null)
      log.error(
        opened.setAside,
        'the data directory could not be opened and was set aside: this node will be rebuilt from the other replicas',
      );
    log.info({ recovery: opened.recovery, dataDirectory }, 'data directory open');
    return opened;
  }
}
