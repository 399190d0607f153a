/** Bugs in the safeguards of docs/reference/dns-file.md. */
import type { Mutant } from './mutant.js';

const mutant = (name: string, breaks: string, file: string, find: string, replace: string, spec = 'drain-region'): Mutant => ({
  name,
  breaks: `DNS: ${breaks}`,
  file: `libs/cluster/dns/${file}.ts`,
  find,
  replace,
  foundBy: `libs/cluster/dns/${spec}.spec.ts`,
});

export const DNS_MUTANTS: readonly Mutant[] = [
  mutant(
    'last-healthy-target-drained',
    'a healthy target remains',
    'routing-plan',
    'healthy.length === 0',
    'published.length === 0',
  ),
  mutant('other-owner-changed', 'only owned names change', 'routing-plan', 'result.value.owner !== owner', 'false'),
  mutant('closed-before-ttl', 'connections close after the TTL', 'drain-region', 'ttlS * 1_000', '0'),
  mutant('conflict-ignored', 'a conflict stops the plan', 'apply-plan', "error.reason === 'conflict' ||", ''),
  mutant('signature-unchecked', 'responses are verified', 'rfc2136/tsig', 'timingSafeEqual(mac, expected)', 'true', 'dns-inputs'),
];
