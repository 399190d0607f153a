/** Determines which measurements are available on a cluster that the drill does not control. */
import type { LoadPlan } from '../load/load-plan.js';
import { zoneIn } from '../load/node-http.js';
import type { Evidence } from './evidence.js';

/** Behind a load balancer, no client belongs to a zone. */
export const isMeasurable = (figure: string, { isBalanced }: Pick<LoadPlan, 'isBalanced'>): boolean =>
  !isBalanced || !/^(survivors|cutOff)\./.test(figure);

/**
 * Of the successful requests that were sent and completed during a fault, returns the fraction that a gateway of the faulty zone
 * served. Returns null if there were none.
 */
export function servedByFaultyZone({ run, spans }: Evidence): number | null {
  const faulty = spans.filter(({ harmedZones }) => harmedZones.length > 0);
  let [all, served] = [0, 0];
  for (const { sentMs, endMs, servedBy } of run.claims) {
    const active = faulty.filter(({ inForceMs, healMs }) => sentMs >= inForceMs && endMs < healMs);
    if (active.length > 0 && zoneIn(servedBy) !== null) all++;
    if (active.some(({ harmedZones }) => harmedZones.includes(zoneIn(servedBy)!))) served++;
  }
  return all === 0 ? null : served / all;
}

export function uncheckedOutages({ leftOut: { nodes, zones } = { nodes: [], zones: [] } }: Evidence): string[] {
  return [
    nodes.length > 0 && `The replicas on ${nodes.join(', ')} were not compared, because they had not recovered.`,
    zones.length > 0 && `The lists were not read back through ${zones.join(' or ')}, whose gateways had not recovered.`,
  ].filter((sentence) => typeof sentence === 'string');
}

export function notesOn(evidence: Evidence): string[] {
  const { plan, notCompared, zones, run, repeatsWrites } = evidence;
  const used = new Set(run.claims.map(({ servedBy }) => zoneIn(servedBy)));
  const unused = plan.isBalanced ? zones.filter((zone) => !used.has(zone)) : [];
  return [
    plan.isBalanced && 'survivors.* and cutOff.* cannot be measured through a load balancer, so their default goals do not apply',
    repeatsWrites === true &&
      'the load balancer repeated a write whose response was lost, which can bring back a removed item: turn off its retries of writes',
    repeatsWrites === null &&
      'could not test whether the load balancer repeats writes: a request failed, or the gateway ignored Drop-Response',
    plan.list?.fields !== undefined &&
      !evidence.history.some(({ kind, outcome }) => kind === 'update' && outcome === 'acknowledged') &&
      `no update of ${plan.list.name} succeeded, so updates were not checked`,
    unused.length > 0 && `no response came from a gateway of ${unused.join(' or ')}, so the load did not test those gateways`,
    notCompared !== undefined && `the replicas were not compared, only the responses of the gateways: ${notCompared}`,
  ].filter((note) => typeof note === 'string');
}
