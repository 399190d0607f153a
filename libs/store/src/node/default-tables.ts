/**
 * The film tables, used by default in `schemaHash()` and in a StoreNode without `tables`. The default exists for code written
 * before tables were configurable. New code should pass its own tables.
 */
import { STORED_TABLES } from '@app/contracts';
import { schemaHash as hashOf } from '../core/row/schema-hash.js';
import type { TableSchema } from '../core/row/table-schema.js';

export const TABLES: readonly TableSchema[] = STORED_TABLES;

/** Returns a hash of 32 hex digits, which is equal for equal sets of tables regardless of their order. */
export const schemaHash = (tables: readonly TableSchema[] = TABLES): string => hashOf(tables);
