/** Says where a migration stands, and which step is safe next. */
import type { GatewayReport, MigrationPlan, Side } from '@app/migration';

export interface Standing {
  readonly plan: MigrationPlan;
  /** Names of the engines. */
  readonly names: Readonly<Record<Side, string>>;
  /** What was acknowledged before this time is in the other store, ms since 1970; null: not everything has been copied. */
  readonly coveredMs: number | null;
  readonly isCopying: boolean;
  readonly nowMs: number;
}

const percent = (share: number): string => `${Number((100 * share).toFixed(2))}%`;

/** @param command how the user types `migrate`, with words */
export function standingLines(
  { plan, names, coveredMs, isCopying, nowMs }: Standing,
  command: (...words: string[]) => string,
): string[] {
  const { serving, writesBoth, holdsWrites, shadowReads, shadowWrites } = plan;
  const other: Side = serving === 'old' ? 'new' : 'old';
  // Nobody needs the old store any more, unless lists are copied back.
  const isOver = serving === 'new' && !writesBoth && !isCopying;
  const age =
    coveredMs === null
      ? 'not everything has been copied yet'
      : `has everything from before ${new Date(coveredMs).toISOString()} (${Math.max(0, Math.round((nowMs - coveredMs) / 1_000))} s ago)`;
  return [
    `devices are served by ${names[serving]} (${serving})${isOver ? '' : `, and lists move to ${names[other]} (${other})`}`,
    ...(isOver
      ? []
      : [
          writesBoth
            ? 'each write is acknowledged once both stores have it'
            : `copy: ${age}${isCopying ? ', and copying goes on' : ''}`,
        ]),
    ...(shadowWrites > 0 || shadowReads > 0
      ? [
          `repeated at ${names[other]}: the writes of ${percent(shadowWrites)} and the reads of ${percent(shadowReads)} of the users`,
        ]
      : []),
    ...(holdsWrites ? ['writes wait while the stores are changed'] : []),
    `next: ${isOver ? `start the gateways with ${names.new} alone, or go back to ${names.old}, which begins with ${command('copy')}` : nextStep({ plan, coveredMs, isCopying }, command)}`,
  ];
}

function nextStep(
  { plan, coveredMs, isCopying }: Pick<Standing, 'plan' | 'coveredMs' | 'isCopying'>,
  command: (...words: string[]) => string,
): string {
  const { serving, writesBoth, shadowWrites } = plan;
  if (writesBoth)
    return `${command('serve', serving === 'old' ? 'new' : 'old')} is safe; ${command('both', 'off')} ends the double writes, and leaves devices where they are`;
  if (coveredMs === null || !isCopying) return `${command('copy')}, and leave it running`;
  if (shadowWrites < 1) return `${command('shadow', '--writes', '100%')}, in steps as large as you like, and ${command('check')}`;
  return command('both', 'on');
}

/** A line for each gateway that does not follow the settings. @param latest the version that this command has read */
export function laggingLines(reports: readonly GatewayReport[], latest: number): string[] {
  // A store that no longer gets the writes keeps older reports.
  const versions = new Map<string, number>();
  for (const { gateway, version } of reports)
    if (version !== null) versions.set(gateway, Math.max(version, versions.get(gateway) ?? 0));
  return [...versions]
    .filter(([, version]) => version < latest)
    .map(
      ([gateway, version]) =>
        `${gateway} last reported version ${version} of the settings, not ${latest}: it has ended, or is cut off`,
    );
}
