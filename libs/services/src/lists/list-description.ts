/** Describes a declared list to commands, which cannot load its declaration. */
import { DECLARED_LIST_TABLES } from '@app/contracts';
import { describeSchema } from './described-schema.js';
import type { ListDeclaration } from './list-declaration.js';

interface ListDescription {
  readonly table: string;
  /** The name under which the list is stored. */
  readonly name: string;
  readonly declaredAs: string;
  readonly isShared: boolean;
  /** The JSON Schema of what a read accepts, without refinements. Null if the list has no values. */
  readonly schema: object | null;
}

export const describeList = ({ name, list }: Pick<ListDeclaration, 'name' | 'list'>): ListDescription => ({
  table: DECLARED_LIST_TABLES[list.kind],
  name: list.storedAs ?? name,
  declaredAs: name,
  isShared: list.shared === true,
  schema: list.value === undefined ? null : describeSchema(list.value),
});
