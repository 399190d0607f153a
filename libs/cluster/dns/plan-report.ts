/** Shows a plan, as text and as a value for `--json`. */
import { tableOf } from '@app/terminal';
import type { Plan, Step } from './routing-plan.js';
import type { Routing } from './routing.js';

export function planLines(name: string, { steps, failures, health }: Plan): string[] {
  const stepLines = ({ provider, before, after }: Step): string[] => {
    const targets = new Map([...(before?.targets ?? []), ...after.targets].map((target) => [target.address, target]));
    const rows = [...targets.values()].map(({ region, address }) => [
      region,
      address,
      changeText(stateOf(address, before), stateOf(address, after)),
      health.has(address) ? (health.get(address) ?? 'healthy') : '-',
    ]);
    const generation = changeText(before?.generation ?? 'none', after.generation);
    return [
      `${name} at ${provider.label}: generation ${generation}, TTL ${changeText(before?.ttlS ?? after.ttlS, after.ttlS)} s`,
      ...tableOf([['region', 'address', 'state', 'health'], ...rows]).map((line) => `  ${line}`),
    ];
  };
  const isSplit = new Set(steps.map(({ before }) => JSON.stringify(before?.targets))).size > 1;
  return [
    ...steps.flatMap(stepLines),
    ...(isSplit ? ['the providers differ; this plan makes them equal'] : []),
    ...failures.map((failure) => `skipped: ${failure}`),
  ];
}

export const planResult = ({ id, steps, failures, health }: Plan): object => ({
  plan: id,
  providers: steps.map(({ provider, before, after }) => ({ provider: provider.label, before, after })),
  failures,
  health: Object.fromEntries([...health].map(([address, problem]) => [address, problem ?? 'healthy'])),
});

const changeText = (from: string | number, to: string | number): string => (from === to ? String(to) : `${from} -> ${to}`);

function stateOf(address: string, routing: Routing | null): string {
  const target = routing?.targets.find((one) => one.address === address);
  return target === undefined ? 'absent' : target.isDrained ? 'drained' : `weight ${target.weight}`;
}
