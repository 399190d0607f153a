import { beforeAll, expect, it } from 'vitest';
import { readSource } from '../repository/source-tree.js';
import { packedTarball } from '../support/installed-package.js';
import { brokenTypes } from './broken-types.js';
import { loadDeclarations, packedDeclarations } from './declarations.js';
import { recorded } from './records.js';

/**
 * Accepted changes to internal types that an export exposes. Each entry matches the end of a finding. Do not list a type that the
 * package exports by name, or that the docs describe.
 */
const INTERNAL: readonly string[] = [
  // Only the node's region code amends a membership. The package exports neither `Membership` nor `ChangeVerdict`.
  '.members.amend(argument 1)().reasonCode: is now required',
  // The scope of a request is undocumented, and only the request layer handles its retry tokens.
  '.scope.retried: is gone',
  '.terms.retries: is gone',
  '(argument 2).retried: is gone',
  // The classes behind `requestServices` in a test had these helpers and caches, which are not part of `RequestServices`.
  ...['call', 'lookUp', 'lookUpOne', 'orLastAnswer'].map((name) => `requestServices().${name}: is gone`),
  ...['lastFilms', 'lastFilmLists', 'lastRows', 'lastRowFilms'].map((name) => `.${name}: is gone`),
  // Only `ZonedCache` constructs a `CacheApp`. The package does not export its `Topology`.
  '.connection.close(argument 1): changed from string to Failure',
  // Only Nest constructs `RowEvents`. The package exports neither `AccessControl` nor `Readiness`.
  'RowEvents(argument 6).unavailableReason: is now required',
  ...['6).obstacle', '8).obstacle', '8).podObstacle'].map((member) => `RowEvents(argument ${member}: is gone`),
  // Only the node's region code reads the ring of a linked region.
  '.ring.hasUpdates: is gone',
];

/** 0.5.0 requires the context of each call, as the changelog says. */
const REQUIRED_CONTEXT =
  /^nest (UserData|(Bookmarks|Favorites|Films|Ratings|Rows)Service)\b\S*\(argument 2\): (is now required|can no longer be undefined)$/;

let today: string;
beforeAll(async () => {
  today = packedDeclarations(await packedTarball());
});

it('the declarations compile without their internal members', () => {
  const { program } = loadDeclarations([today]);
  const errors = program.getRootFileNames().flatMap((name) => program.getSemanticDiagnostics(program.getSourceFile(name)));
  expect(errors.map(({ file, messageText }) => [file?.fileName, messageText])).toEqual([]);
});

it.each(recorded('declarations.txt'))('the types of the package are compatible with %s', (at) => {
  const released = readSource(at).text;
  expect(released).toContain('// FILE nest.d.cts');
  const isAccepted = (change: string): boolean => REQUIRED_CONTEXT.test(change) || INTERNAL.some((end) => change.endsWith(end));
  expect(brokenTypes(released, today).filter((change) => !isAccepted(change))).toEqual([]);
});
