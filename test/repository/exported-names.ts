/** Reads which names a library exports from its index.ts. */
import path from 'node:path';
import ts from 'typescript';
import { parse, aliasedFile } from './import-rules.js';
import type { SourceFile } from './source-tree.js';

export interface EntryPoint {
  /** Sorted. Types have the prefix "type ". */
  readonly names: readonly string[];
  /** Modules re-exported with `export *`. */
  readonly wholesale: readonly string[];
}

/** @param read reads a file by path; used to follow `export *` */
export function readEntryPoint(index: SourceFile, read: (at: string) => SourceFile): EntryPoint {
  const names: string[] = [];
  const wholesale: string[] = [];
  for (const statement of parse(index).statements) {
    if (ts.isExportDeclaration(statement)) {
      const from =
        statement.moduleSpecifier && ts.isStringLiteral(statement.moduleSpecifier) ? statement.moduleSpecifier.text : null;
      if (statement.exportClause && ts.isNamedExports(statement.exportClause)) {
        for (const { name, isTypeOnly } of statement.exportClause.elements) {
          names.push(`${isTypeOnly || statement.isTypeOnly ? 'type ' : ''}${name.text}`);
        }
      } else if (from !== null) {
        wholesale.push(from);
        const at = aliasedFile(from) ?? path.posix.join(path.posix.dirname(index.path), from).replace(/\.js$/, '.ts');
        names.push(...readEntryPoint(read(at), read).names);
      }
    } else names.push(...declaredNames(statement));
  }
  // A file's own declaration hides a re-export of the same name.
  return { names: [...new Set(names)].sort(), wholesale };
}

function declaredNames(statement: ts.Statement): string[] {
  const isExported =
    ts.canHaveModifiers(statement) && ts.getModifiers(statement)?.some(({ kind }) => kind === ts.SyntaxKind.ExportKeyword);
  if (!isExported) return [];
  if (ts.isVariableStatement(statement)) return statement.declarationList.declarations.map(({ name }) => name.getText());
  const isType = ts.isInterfaceDeclaration(statement) || ts.isTypeAliasDeclaration(statement);
  const isNamed =
    isType || ts.isFunctionDeclaration(statement) || ts.isClassDeclaration(statement) || ts.isEnumDeclaration(statement);
  return isNamed && statement.name ? [`${isType ? 'type ' : ''}${statement.name.text}`] : ['default'];
}
