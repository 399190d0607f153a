/** What a fault affects, and how it is described to the user. */
import type { ProcessRecord } from '@app/cluster-admin';
import { type Fault, isOperatorFault, targetsRegion } from '../script/drill-script.js';
import { isNode, processesNamed } from '../target/cluster-processes.js';

/** Returns the processes that a fault affects, as far as they are known. */
export function affectedBy(fault: Fault, processes: readonly ProcessRecord[]): ProcessRecord[] {
  if (fault.kind === 'load') return [];
  if (isOperatorFault(fault)) {
    const { zone, target } = fault;
    if (target === undefined) return processes.filter((process) => process.zone === zone);
    const inZone = processes.filter((process) => process.zone === (zone ?? process.zone));
    return inZone.filter(({ role, name, workerOf }) => [role, name, workerOf].includes(target));
  }
  const named = processesNamed(fault.target, processes);
  return fault.kind === 'service' ? named.filter(({ role }) => role === 'gateway') : named;
}

/** What the drill must observe of a fault. */
export interface FaultScope {
  readonly processes: readonly ProcessRecord[];
  /** The zones in which the fault affects every gateway, or every node. These are known even if the processes are not. */
  readonly gatewayZones: readonly string[];
  readonly storeZones: readonly string[];
}

export function scopeOf(fault: Fault, all: readonly ProcessRecord[]): FaultScope {
  const processes = affectedBy(fault, all);
  const zonesOf = (role: string, hasRole: (process: ProcessRecord) => boolean): string[] => {
    if (isOperatorFault(fault) && fault.zone !== undefined && (fault.target ?? role) === role) return [fault.zone];
    return [...Map.groupBy(all.filter(hasRole), ({ zone }) => zone)].flatMap(([zone, ofZone]) =>
      ofZone.every((process) => processes.includes(process)) ? (zone ?? []) : [],
    );
  };
  return { processes, gatewayZones: zonesOf('gateway', ({ role }) => role === 'gateway'), storeZones: zonesOf('store', isNode) };
}

/** Returns whether the affected processes must be down until the undo, or must restart. Null if they may keep serving. */
export function expectationOf(fault: Fault): 'down' | 'restart' | null {
  if (isOperatorFault(fault))
    return (fault.zone ?? fault.target) === undefined || fault.expect === 'degraded' ? null : (fault.expect ?? 'down');
  if (fault.kind === 'rolling-restart') return 'restart';
  return ['kill', 'stop', 'pause'].includes(fault.kind) || (fault.kind === 'cut' && !targetsRegion(fault)) ? 'down' : null;
}

const HARMLESS: ReadonlySet<Fault['kind']> = new Set(['load', 'disk-full', 'clock-skew', 'rolling-restart', 'service']);

/**
 * Returns the zones whose clients may fail: those whose gateway is dead, paused, slow or cut off. A lost store node does not affect
 * a zone's clients, and a failing service must be covered by fallbacks. A region that is cut off must continue to serve.
 */
export function harmedBy(fault: Fault, affected: readonly ProcessRecord[]): string[] {
  if (isOperatorFault(fault)) {
    const hasGateway = (fault.target ?? 'gateway') === 'gateway' || affected.some(({ role }) => role === 'gateway');
    return fault.zone !== undefined && hasGateway ? [fault.zone] : [];
  }
  if (HARMLESS.has(fault.kind) || (fault.kind === 'cut' && targetsRegion(fault))) return [];
  return [...new Set(affected.filter(({ role }) => role === 'gateway').flatMap(({ zone }) => zone ?? []))];
}

/** Returns the zones in which the fault affects a process. A rolling restart and a service fault leave every zone working. */
export function faultyZonesOf(fault: Fault, affected: readonly ProcessRecord[]): string[] {
  if (isOperatorFault(fault) && fault.zone !== undefined) return [fault.zone];
  if (fault.kind === 'rolling-restart' || fault.kind === 'service') return [];
  return [...new Set(affected.flatMap(({ zone }) => zone ?? []))];
}

export function describeFault(fault: Fault): string {
  switch (fault.kind) {
    case 'kill':
      return `${fault.target} is killed`;
    case 'stop':
      return `${fault.target} is stopped`;
    case 'pause':
      return `${fault.target} hangs${fault.stopsClock ? ', and its clocks stop' : ''}`;
    case 'rolling-restart':
      return `${fault.target}: rolling restart`;
    case 'cut':
      return `${fault.target} is cut off${fault.way === 'both' ? '' : fault.way === 'out' ? ', outgoing only' : ', incoming only'}`;
    case 'slow':
      return `${fault.target} is slow (+${fault.delayMs} ms)`;
    case 'lossy':
      return `${fault.target} loses ${Math.round(100 * fault.loss)}% of its messages`;
    case 'disk-full':
      return `the disk of ${fault.target} is full`;
    case 'clock-skew':
      return `the clocks of ${fault.target} are off by ${fault.skewMs > 0 ? '+' : ''}${Math.round(fault.skewMs / 1_000)} s`;
    case 'load':
      return `${fault.factor} times the rate`;
    case 'exec':
      return fault.about ?? `${fault.zone ?? fault.target ?? 'the deployment'} has a scripted fault`;
    case 'external':
      return fault.about ?? `${fault.zone ?? fault.target ?? 'the deployment'} has an external fault`;
    case 'service': {
      const effects = [fault.delayMs !== undefined && `is slow (+${fault.delayMs} ms)`, fault.fail && 'fails'].filter(Boolean);
      const share = fault.share === 1 ? '' : ` in ${Number((100 * fault.share).toPrecision(3))}% of its calls`;
      return `the service ${fault.service} ${effects.join(' and ')}${share}`;
    }
  }
}
