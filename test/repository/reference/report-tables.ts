/** The fields of the reports that `triptych drill` and `triptych status` write. */
import path from 'node:path';
import ts from 'typescript';
import { FIGURES } from '../../../apps/drill/src/judge/figure-names.js';
import { DEFAULT_GOALS, type Goal, PROMISES, targetOf } from '../../../apps/drill/src/judge/slo.js';
import { ROOT } from '../source-tree.js';
import { code, nodesIn, tableOf, type Tables } from './generated-tables.js';
import { programOf } from './typescript-page.js';

const REPORTS = {
  StatusReport: 'libs/cluster/cluster-admin/status-report.ts',
  Capacity: 'apps/drill/src/capacity/find-capacity.ts',
};
let program: ts.Program | undefined;

export const statusTables = (): Tables => ({ status: fieldTable('StatusReport', ['regions', 'usage.lists']) });

export function drillReportTables(): Tables {
  const measurements = FIGURES.map(([names, meaning]) => [code(...names), meaning]);
  const goals = [...Map.groupBy(new Set([...PROMISES, ...DEFAULT_GOALS]), drillsOf)].map(([drills, ofDrills]) => [
    drills,
    code(...ofDrills.map((goal) => `${goal.figure} ${targetOf(goal)}`)),
  ]);
  return {
    measurements: tableOf(['Name', 'Meaning'], measurements),
    goals: tableOf(['Drills', 'Goals'], goals),
    capacity: fieldTable('Capacity', ['allZones.trials', 'zoneLost']),
  };
}

const drillsOf = ({ drills, except }: Goal): string =>
  `${drills.includes('*') ? 'All' : code(...drills)}${except.length > 0 ? ` except ${code(...except)}` : ''}`;

/** Lists the fields of an interface and of the objects in it, except those below the fields in `collapsed`. */
function fieldTable(report: keyof typeof REPORTS, collapsed: readonly string[]): string {
  program ??= programOf(Object.values(REPORTS));
  const checker = program.getTypeChecker();
  const rowsOf = (type: ts.Type, at: string): string[][] => {
    if (collapsed.includes(at) || !(type.flags & ts.TypeFlags.Object)) return [];
    if (checker.isArrayType(type)) return rowsOf(type.getNumberIndexType()!, `${at}[]`);
    if (type.getStringIndexType()) return rowsOf(type.getStringIndexType()!, `${at}.NAME`);
    return type.getProperties().flatMap((field) => {
      const name = at === '' ? field.name : `${at}.${field.name}`;
      const value = checker.getTypeOfSymbol(field);
      const comment = ts.displayPartsToString(field.getDocumentationComment(checker));
      const cells = [code(field.flags & ts.SymbolFlags.Optional ? `${name}?` : name), jsonTypeOf(value, checker), comment];
      return [cells, ...rowsOf(value.getNonNullableType(), name)];
    });
  };
  const source = program.getSourceFile(path.join(ROOT, REPORTS[report]))!;
  const declaration = nodesIn(source, ts.isInterfaceDeclaration).find(({ name }) => name.text === report)!;
  return tableOf(['Field', 'Type', 'Description'], rowsOf(checker.getTypeAtLocation(declaration), ''));
}

function jsonTypeOf(type: ts.Type, checker: ts.TypeChecker): string {
  if (type.isUnion()) {
    const names = new Set(type.types.map((one) => jsonTypeOf(one, checker)));
    // The checker's own order depends on which types it has met before.
    const values = [...names].filter((name) => name !== 'undefined' && name !== 'null').sort();
    return `${values.join(', ')}${names.has('null') ? ' or null' : ''}`;
  }
  // A branded string, such as a ZoneId.
  if (type.isIntersection()) return jsonTypeOf(type.types[0]!, checker);
  if (type.isStringLiteral()) return code(type.value);
  if (type.flags & ts.TypeFlags.Object) return checker.isArrayType(type) ? 'array' : 'object';
  return checker.typeToString(checker.getBaseTypeOfLiteralType(type));
}
