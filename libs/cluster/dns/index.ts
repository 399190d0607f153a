/** Routes a DNS name to regions, and drains them. See docs/operate/dns.md. */
export { applyPlan, type Waiting } from './apply-plan.js';
export { type ManagedName, readDnsFile } from './dns-file.js';
export { drainRegion, undoDrain } from './drain-region.js';
export { planLines, planResult } from './plan-report.js';
export { reachRegion } from './reach-region.js';
export { makePlan, type Plan, unsafeReason } from './routing-plan.js';
