/**
 * The names in the manual of the latest release still work. Its record is plain data and not a snapshot, so `--update` cannot
 * change it.
 */
import { Argument, Command, Option } from '@commander-js/extra-typings';
import { beforeAll, describe, expect, it } from 'vitest';
import { readSource } from '../repository/source-tree.js';
import { brokenCommands, type CommandShapes, commandShapes } from './command-shapes.js';
import { type CurrentInterface, currentInterface } from './current-interface.js';
import { recorded, requireUnrecorded } from './records.js';
import { brokenRoutes, type RouteShape } from './route-shapes.js';

const linesOf = (at: string): string[] => readSource(at).text.trim().split('\n');

/** Admin calls that have been removed on purpose. The changelog must name each. */
const REMOVED_CALLS = ['GET /admin/backup-standing', 'POST /admin/marks', 'POST /admin/completed-marks'];

let today: CurrentInterface;
beforeAll(async () => {
  today = await currentInterface();
});

describe('programs that follow the manual of a release', () => {
  it.each(recorded('settings.txt'))('find every variable and setting of %s', (at) => {
    expect(linesOf(at).length).toBeGreaterThan(50);
    expect(linesOf(at).filter((line) => !today.settings.includes(line))).toEqual([]);
  });

  it.each(recorded('routes.json'))('find every route of %s, with all its parameters and response fields', (at) => {
    const released = JSON.parse(readSource(at).text) as Record<string, RouteShape>;
    expect(Object.keys(released).length).toBeGreaterThan(15);
    expect(brokenRoutes(released, today.routes)).toEqual([]);
  });

  it.each(recorded('admin-routes.json'))('find every admin call of %s on the same role, with all its request fields', (at) => {
    const released = JSON.parse(readSource(at).text) as Record<string, RouteShape>;
    expect(Object.keys(released).length).toBeGreaterThan(50);
    expect(brokenRoutes(released, today.adminRoutes)).toEqual(REMOVED_CALLS.map((call) => `store ${call}: is gone`));
    for (const call of REMOVED_CALLS) expect(readSource('CHANGELOG.md').text).toContain(`\`${call}\``);
  });

  it.each(recorded('commands.json'))('find every command of %s, with all its arguments and flags', (at) => {
    const released = JSON.parse(readSource(at).text) as CommandShapes;
    expect(Object.keys(released).length).toBeGreaterThan(50);
    expect(brokenCommands(released, today.commands)).toEqual([]);
  });

  it.each(recorded('package-exports.txt'))('find every export of %s', (at) => {
    const offered = new Set(today.exports);
    expect(linesOf(at).length).toBeGreaterThan(100);
    // A type may have become a class.
    expect(linesOf(at).filter((line) => !offered.has(line) && !offered.has(line.replace(' type ', ' ')))).toEqual([]);
  });
});

describe('the records', () => {
  it.each(['settings.txt', 'routes.json', 'admin-routes.json', 'commands.json', 'package-exports.txt'])(
    'include one %s',
    (file) => expect(recorded(file)).toHaveLength(1),
  );

  it.each([
    ['cluster/tokens.json', ['db38a0a', '8aafa1c']],
    ['hosts/expected.json', ['4ea50b27', 'ea14239d', '797764cc', 'cde52104']],
  ])('include %s of %j', (file, releases) =>
    expect(recorded(file)).toEqual(
      expect.arrayContaining(releases.map((release) => `test/compatibility/releases/${release}/${file}`)),
    ),
  );

  it('cannot be written again, however the commit was abbreviated', () => {
    for (const release of ['8aafa1c', '4ea50b27', 'ea14239d', '797764cc', 'cde52104'])
      expect(() => requireUnrecorded(release.padEnd(40, '0'))).toThrow(`test/compatibility/releases/${release}`);
    expect(() => requireUnrecorded('0'.repeat(40))).not.toThrow();
  });
});

describe('the comparison', () => {
  it('finds a route that is gone, a field that is gone, and a parameter that became required', () => {
    const list: RouteShape = { takes: ['query limit'], requires: [], answers: ['items', 'items[].filmId'] };
    expect(
      brokenRoutes(
        { 'GET /a': list, 'GET /b': list },
        {
          'GET /a': {
            takes: ['query limit', 'query user', 'body new', 'body new[].id'],
            requires: ['query user', 'body new[].id'],
            answers: ['items'],
          },
        },
      ),
    ).toEqual(['GET /a: now requires query user', 'GET /a: no longer returns items[].filmId', 'GET /b: is gone']);
  });

  const treeOf = (backup: Command<any, any>): CommandShapes => commandShapes(new Command('triptych').addCommand(backup));
  const released = treeOf(
    new Command('backup')
      .alias('save')
      .addArgument(new Argument('[kind]').choices(['full', 'quick']))
      .option('--key <file>')
      .addOption(new Option('--probe').hideHelp())
      .option('-q, --quiet')
      .option('--to <dir>'),
  );

  it('finds what a command no longer accepts', () => {
    const changed = new Command('backup')
      .addArgument(new Argument('<kind>').choices(['full']))
      .option('--quiet <level>')
      .addOption(new Option('--to <dir>').choices(['s3']).makeOptionMandatory());
    expect(brokenCommands(released, treeOf(changed))).toEqual([
      'triptych backup: argument 1 no longer takes quick',
      'triptych backup: no longer takes --key',
      'triptych backup: the value of --quiet changed from none to one',
      'triptych backup: no longer takes -q',
      'triptych backup: --to now takes only s3',
      'triptych backup: now requires argument 1',
      'triptych backup: now requires --to',
      'triptych save: is gone',
    ]);
  });

  it('accepts additions, and ignores hidden flags', () => {
    const extended = new Command('backup').argument('[kinds...]').option('--key <file>').option('-q, --quiet');
    const { 'triptych save': _, ...withoutAlias } = released;
    expect(brokenCommands(withoutAlias, treeOf(extended.option('--to <dir>').option('--json')))).toEqual([]);
  });
});
