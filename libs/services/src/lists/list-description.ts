/** Describes a declared list to commands, which cannot load its declaration. */
import { z } from 'zod';
import { DECLARED_LIST_TABLES } from '@app/contracts';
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
  schema: list.value === undefined ? null : jsonSchemaOf(list.value),
});

const jsonSchemaOf = (value: z.ZodType): object =>
  z.toJSONSchema(value, {
    io: 'input',
    unrepresentable: 'any',
    override({ zodSchema, jsonSchema }) {
      // JSON Schema has no flags, and without them a pattern would reject valid values.
      if (!zodSchema._zod.def.checks?.some((check) => (check._zod.def as { pattern?: RegExp }).pattern?.flags)) return;
      delete jsonSchema.pattern;
      delete jsonSchema.allOf;
    },
  });
