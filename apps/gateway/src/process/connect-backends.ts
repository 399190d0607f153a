/** Connects a gateway to its store and to the services that other teams host. */
import { EventEmitter, once } from 'node:events';
import { type ConfiguredEngine, configuredEngine } from '@app/engines';
import { ConnectionLog } from '@app/logging';
import { DEFAULT_SETTINGS, LiveSettings } from '@app/settings';
import { processIdentity } from '@app/store';
import { systemClock, systemRandom } from '@app/time';
import { LinkFaults, tcpNetwork, tlsNetwork, type TlsState, type WireIdentity } from '@app/wire';
import { type HostedServices, hostedServices } from '../services/hosted-services.js';
import type { ProcessContext } from './process-context.js';

export interface Backends {
  readonly engine: ConfiguredEngine;
  readonly hosted: HostedServices;
  readonly settings: LiveSettings;
  /** Resolves when the settings have been read from the store for the first time. */
  readonly settingsRead: Promise<unknown>;
  readonly identity: WireIdentity;
  readonly connections: ConnectionLog;
  /** Null unless fault injection is enabled. */
  readonly faults: LinkFaults | null;
  /** Returns null if TLS is off. */
  readonly tlsState: () => TlsState | null;
}

/** Returns immediately. The connections open in the background. */
export function connectBackends({
  configuration,
  release,
  log,
}: Pick<ProcessContext, 'configuration' | 'release' | 'log'>): Backends {
  const { clusterId, nodeId, limits } = configuration;
  const faults = configuration.faults ? new LinkFaults() : null;
  const tls = configuration.tls === undefined ? null : tlsNetwork({ ...configuration.tls, clock: systemClock });
  const connections = new ConnectionLog(log, systemClock);
  const link = { network: tls ?? tcpNetwork(), onConnection: connections.outgoing, ...(faults && { faults }) };
  const named = release === null ? {} : { release };
  const identity = processIdentity({ clusterId, name: nodeId, role: 'gateway', ...named });

  const settingsEvents = new EventEmitter<{ change: [version: number] }>();
  const localSettings = { ...DEFAULT_SETTINGS, userLimit: limits.perUser, addressLimit: limits.perAddress ?? Infinity };
  const settings = new LiveSettings(localSettings, (version) => settingsEvents.emit('change', version));
  const engine = configuredEngine(configuration, { ...link, ...named }, settings);
  settingsEvents.on('change', (version) => {
    log.info({ settingsVersion: version }, 'settings applied');
    engine.migration?.settingsChanged();
  });

  return {
    engine,
    hosted: hostedServices(configuration.hostedServices, { ...link, identity, clock: systemClock, random: systemRandom }),
    settings,
    settingsRead: once(settingsEvents, 'change'),
    identity,
    connections,
    faults,
    tlsState: () => tls?.state() ?? null,
  };
}
