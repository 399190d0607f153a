import { expect, it } from 'vitest';
import ts from 'typescript';
import { isTest, parse } from './import-rules.js';
import { type SourceFile, typescriptFiles } from './source-tree.js';

const PAGER = 'libs/services/paced-scan/paced-scan.ts';
/** These scan a node's own table and a Redis server, whose methods have the same name. */
const OTHER_SCANS = /^libs\/store\/src\/|^libs\/data-tools\/import\/sources\/redis-source\.ts$/;

const implementsScan = (node: ts.Node): boolean =>
  (ts.isMethodDeclaration(node) || ts.isPropertyAssignment(node)) && ts.isIdentifier(node.name) && node.name.text === 'scan';

/** Whether the file calls a method `scan`, other than to forward one call of its own `scan`. */
function callsScan(file: SourceFile): boolean {
  const isIn = (node: ts.Node): boolean => {
    if (implementsScan(node)) return false;
    if (ts.isCallExpression(node) && ts.isPropertyAccessExpression(node.expression) && node.expression.name.text === 'scan')
      return true;
    return ts.forEachChild(node, isIn) ?? false;
  };
  return file.text.includes('.scan(') && isIn(parse(file));
}

it('only the paced scan pages through a table', () => {
  const files = typescriptFiles('apps', 'libs', 'examples').filter(({ path }) => !isTest(path) && !OTHER_SCANS.test(path));
  expect(files.filter(callsScan).map(({ path }) => path)).toEqual([PAGER]);
});
