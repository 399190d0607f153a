/** The options that say how to read a file, for `import` and `catalog import`. */
import { Option } from '@commander-js/extra-typings';
import { DIALECT_NAMES } from '@app/import';
import { UsageError } from '@app/terminal';

export const choice = <Flags extends string, const Choices extends readonly string[]>(
  flags: Flags,
  text: string,
  choices: Choices,
) => new Option(flags, text).choices(choices);

export const headerOption = () =>
  new Option('--header <names>', 'comma-separated column names, for a file without a header').argParser((text) =>
    text.split(','),
  );
export const encodingOption = () =>
  new Option('--encoding <name>', 'the encoding of a file without a byte order mark, such as windows-1252 (default: UTF-8)');
export const dialectOption = () =>
  choice('--dialect <name>', 'the format of a text table (default: detected)', DIALECT_NAMES).conflicts('escapes');
export const escapesOption = () =>
  choice('--escapes <style>', 'detect only the dialects with backslash escapes, or only csv and tsv', ['backslash', 'none']);
export const decimalOption = () =>
  choice('--decimal <separator>', 'the decimal separator in numbers such as 1,234', ['comma', 'point']);
export const duplicatesOption = () =>
  choice('--duplicates <keep>', 'keep the later of two entries for the same item', ['latest']);
export const exactIdsOption = () => new Option('--exact-ids', 'accept ids exactly as written, even 1.0 and null');

/** Returns the parser of a repeatable `--column FIELD=NAME`. */
export const columnParser =
  <Field extends string>(fields: readonly Field[]) =>
  (text: string, columns: Partial<Record<Field, string>> = {}): Partial<Record<Field, string>> => {
    const field = fields.find((name) => text.startsWith(`${name}=`) && text !== `${name}=`);
    if (field === undefined)
      throw new UsageError(
        `--column is ${JSON.stringify(text)}: expected FIELD=NAME, where FIELD is one of ${fields.join(', ')}`,
      );
    if (field in columns) throw new UsageError(`--column ${field} is given twice`);
    return { ...columns, [field]: text.slice(field.length + 1) };
  };
