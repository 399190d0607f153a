/** Renders docs/reference/configuration.md from the environment schemas and the definitions of the runtime settings. */
import path from 'node:path';
import type { z } from 'zod';
import { clusterSchema, START_FLAGS } from '../../../libs/platform/environment/cluster-configuration.js';
import { gatewaySchema, roundRobinSchema, storeSchema } from '../../../libs/platform/environment/process-configuration.js';
import { VARIABLE_DESCRIPTIONS } from '../../../libs/platform/environment/testing/variable-descriptions.js';
import { backupSchema, migrateSchema } from '../../../libs/platform/environment/tool-configuration.js';
import {
  DEFAULT_SETTINGS,
  definitionOf,
  DEFINITIONS,
  MIGRATION_DEFINITIONS,
  APPLICATION_DEFINITIONS,
  SERVICE_DEFINITIONS,
  ownTextOf,
} from '../../../libs/services/settings/definitions.js';

/** The variables that each program reads. */
export const PROGRAMS: Readonly<Record<string, Readonly<Record<string, z.ZodType>>>> = {
  store: storeSchema.in.shape,
  gateway: gatewaySchema.in.shape,
  'round robin': roundRobinSchema.in.shape,
  start: clusterSchema.in.shape,
  backup: backupSchema.in.shape,
  migrate: migrateSchema.in.shape,
};

const INTRODUCTION = `# Configuration

<!-- Generated from libs/platform/environment and libs/services/settings by \`npm run docs\`. Do not edit. -->

Processes read environment variables at startup. [Runtime settings](#runtime-settings) can be changed while the cluster is running.
An empty variable counts as unset. An invalid value stops the program with a message that names the variable.

The column "Read by" uses these names:

| Name | Program |
|---|---|
| store, gateway | A store node or a gateway. You set their variables in a [production deployment](../operate/variables.md). In a local cluster, \`triptych start\` sets them. |
| round robin | The round-robin proxy in front of the gateways of a local cluster. |
| start | \`triptych start\`. A flag overrides the corresponding variable. |
| backup | \`triptych backup\`, and \`triptych restore\` into a running cluster, in a production deployment. |
| migrate | \`triptych migrate\` and \`triptych import\`, in a production deployment. |

## Paths

A path may start with \`~/\` for the home directory. URLs (except \`s3://\` for backups), \`HOST:PATH\`, \`~USER\` and a leading
unexpanded variable are rejected. A backup location also must not start with \`//\`, end with a space, or contain an unexpanded
variable. To use a local name that looks like one of these forms, start it with \`./\`.

A data or backup directory counts as empty if it contains only entries that an operating system or file server creates, such as
\`lost+found\`, \`.DS_Store\` and \`@eaDir\`.
`;

const OTHER_VARIABLES = `## Other variables

| Variables | Described in |
|---|---|
| \`OTEL_*\` | [Traces](../operate/logs-and-traces.md#traces) |
| \`AWS_*\`, \`TRIPTYCH_S3_ADDRESSING\` | [Backups in S3](backup-storage.md#credentials-and-endpoint) |
| \`TRIPTYCH_CREDENTIAL\`, \`TRIPTYCH_CREDENTIAL_FILE\` | [Applications](../operate/applications.md#run-replicas) |
| \`TRIPTYCH_FOLLOWERS\` | [Followers](../extend/followers.md#leave-followers-out) |
| \`TRIPTYCH_TOKEN\` | [Drills](../drill/index.md) |
| \`TRIPTYCH_CACHE\`, \`XDG_CACHE_HOME\` | [Install](../start/install.md) |
`;

export function configurationPage(): string {
  const variables = Object.entries(VARIABLE_DESCRIPTIONS).flatMap(([heading, descriptions]) => [
    `## ${heading}\n`,
    table(['Variable', 'Read by', 'Default', 'Values', 'Description'], Object.entries(descriptions).map(variableRow)),
  ]);
  const headings = ['Setting', 'Default', 'Values', 'Description'];
  return [
    INTRODUCTION,
    ...variables,
    OTHER_VARIABLES,
    '## Runtime settings\n',
    'These settings apply to all gateways. [Change them](../operate/settings.md) with `triptych settings` or the admin API.\n',
    table(headings, [
      ...Object.keys(DEFINITIONS).map((name) => settingRow(name, settingDefault(name))),
      ...serviceRows(),
      ...applicationRows(),
      experimentRow(),
    ]),
    'Only `triptych migrate` changes the following settings, because the order of the steps matters.\n',
    table(
      headings,
      Object.keys(MIGRATION_DEFINITIONS).map((name) => settingRow(name, 'unset')),
    ),
  ].join('\n');
}

function variableRow([name, description]: [string, string]): string[] {
  const readers = Object.entries(PROGRAMS).flatMap(([program, { [name]: schema }]) => (schema ? [{ program, schema }] : []));
  const flag = Object.entries(START_FLAGS).find(([, { variable }]) => variable === name)?.[0];
  const defaults = [...Map.groupBy(readers, ({ schema }) => defaultOf(schema))];
  const namesOf = (some: typeof readers): string => some.map(({ program }) => program).join(', ');
  return [
    `\`${name}\``,
    namesOf(readers).replace('start', flag === undefined ? 'start' : `start (\`--${flag}\`)`),
    defaults.map(([text, some]) => (defaults.length === 1 ? text : `${text} (${namesOf(some)})`)).join('; '),
    // A value that is not text always fails with the description of what is expected.
    escaped(readers[0]!.schema.safeParse(0).error!.issues[0]!.message),
    description,
  ];
}

function defaultOf(schema: z.ZodType): string {
  const { success, data } = schema.safeParse(undefined);
  if (!success) return 'required';
  if (typeof data === 'number') return `\`${data}\``;
  if (typeof data !== 'string') return 'unset';
  return `\`${path.isAbsolute(data) ? path.relative('', data) : data}\``;
}

function settingDefault(name: string): string {
  const own = definitionOf(name)!.variable ?? ownTextOf(name, DEFAULT_SETTINGS);
  return `\`${own ?? name.replace(/\..*/, '')}\``;
}

function settingRow(name: string, byDefault: string): string[] {
  const { kind, about } = definitionOf(name)!;
  return [`\`${name}\``, byDefault, kind.expected, about];
}

const serviceRows = (): string[][] =>
  Object.keys(SERVICE_DEFINITIONS).map((field) =>
    settingRow(`service.NAME.${field}`, field === 'circuit' ? '`auto`' : 'as declared'),
  );

const applicationRows = (): string[][] =>
  Object.keys(APPLICATION_DEFINITIONS).map((field) =>
    settingRow(`application.name.${field}`, '`none`').with(0, `\`application.NAME.${field}\``),
  );

const experimentRow = (): string[] => settingRow('experiment.name', '`0%`').with(0, '`experiment.NAME`');

const escaped = (text: string): string => text.replaceAll(/[*~]/g, '\\$&');

const table = (headings: readonly string[], rows: readonly (readonly string[])[]): string =>
  [`| ${headings.join(' | ')} |`, `|${'---|'.repeat(headings.length)}`, ...rows.map((row) => `| ${row.join(' | ')} |`), ''].join(
    '\n',
  );
