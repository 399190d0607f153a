/** Describes a declared list to commands, which may not have its declaration. */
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
  schema: list.value === undefined ? null : describeSchema(list.value, list.upgrade !== undefined),
});

/** The rules that JSON Schema expresses exactly, unless they have a pattern with flags. */
const EXACT = /length|_than|_with|_of|int|float|regex|case|[gu]uid|email|date|time/;
/** Every `z.httpUrl()` has this protocol and a domain name. */
const HTTP_URL = String.raw`^\s*[Hh][Tt][Tt][Pp][Ss]?:/*[^/?#]*\.\D`;

type Rule = { check: string; format?: string } & Partial<Record<'pattern' | 'protocol' | 'hostname', RegExp>>;

/** Sets `x-partial` if the description may lack a rule or an upgrade. Metadata is left out, because it can override keywords. */
function describeSchema(value: z.ZodType, hasUpgrade: boolean): object {
  let isPartial = hasUpgrade;
  const override: z.core.ToJSONSchemaParams['override'] = ({ zodSchema, jsonSchema }) => {
    const { def } = zodSchema._zod;
    isPartial ||= def.type === 'pipe' || def.type === 'catch';
    // A function may consume other fields.
    if (def.type === 'pipe' && jsonSchema.type === 'object') jsonSchema.additionalProperties ??= {};
    const rules = [...('check' in def ? [def] : []), ...(def.checks ?? []).map(({ _zod }) => _zod.def)] as Rule[];
    for (const { check, format = check, pattern, protocol, hostname } of rules) {
      isPartial ||= 'fn' in def || !EXACT.test(format) || Boolean(pattern?.flags);
      // Without its flags, a pattern would reject valid values.
      if (pattern?.flags) Object.assign(jsonSchema, { pattern: '', allOf: undefined });
      if (protocol?.source === '^https?$' && hostname?.source === z.regexes.domain.source) jsonSchema.pattern ??= HTTP_URL;
      // A local time has no standard format.
      if (format === 'datetime') jsonSchema['x-format'] = 'date-time';
    }
  };
  const described = z.toJSONSchema(value, { io: 'input', unrepresentable: 'any', metadata: z.registry(), override });
  return isPartial ? { ...described, 'x-partial': true } : described;
}
