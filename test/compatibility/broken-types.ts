/**
 * Finds the changes between two versions of the package's declarations that could break a program.
 *
 * The compiler's assignability check is not suitable. It accepts the removal of an optional property and a narrower method
 * parameter, and it rejects every class with a private member, because the two versions declare the class separately. This module
 * therefore traverses both types in parallel, and uses the compiler to compare only the leaves.
 */
import ts from 'typescript';
import { ERRORS, knownReasonCode } from '@app/contracts';
import { loadDeclarations } from './declarations.js';

/** Whether a program passes values of a type to the package (`in`), or receives them (`out`). */
type Direction = 'in' | 'out';
const opposite = (direction: Direction): Direction => (direction === 'in' ? 'out' : 'in');

/** Returns one line for each incompatible change, such as `store connect(argument 1).seeds: is gone`. */
export function brokenTypes(released: string, today: string, options?: ts.CompilerOptions): string[] {
  const loaded = loadDeclarations([released, today], options);
  const checker = loaded.program.getTypeChecker();
  const comparison = new Comparison(checker);
  const exportsOf = (file: ts.SourceFile | undefined): Map<string, ts.Symbol> =>
    new Map(
      (file === undefined ? [] : checker.getExportsOfModule(checker.getSymbolAtLocation(file)!)).map((symbol) => [
        symbol.name,
        symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol,
      ]),
    );
  const pairs = [...loaded.entryPoints[0]!].flatMap(([entry, file]) => {
    const current = exportsOf(loaded.entryPoints[1]!.get(entry));
    return [...exportsOf(file)].map(([name, before]) => ({ name: `${entry} ${name}`, before, now: current.get(name) }));
  });
  // Values are checked first, because a type is checked in both directions, and a failed check can leave optimistic results in
  // the cache.
  const changes = (['value', 'type'] as const).flatMap((meaning) =>
    pairs.flatMap(({ name, before, now }) => {
      if (before.declarations === undefined) return [`${name}: cannot be resolved in the release`];
      return now === undefined ? [`${name}: is gone`] : comparison[meaning](before, now).map((change) => name + change);
    }),
  );
  return [...new Set(changes)];
}

const NESTING_MAX = 8;

/** Each method returns its findings as a path below the compared types, followed by a colon and the change. */
class Comparison {
  readonly #ids = new Map<object, number>();
  readonly #results = new Map<string, string[]>();
  /** The released object types that are being compared, outermost first. */
  readonly #open: ts.Type[] = [];

  constructor(private readonly checker: ts.TypeChecker) {}

  value(before: ts.Symbol, now: ts.Symbol): string[] {
    if (!(before.flags & ts.SymbolFlags.Value)) return [];
    if (!(now.flags & ts.SymbolFlags.Value)) return [': is no longer a value'];
    return this.#types(this.checker.getTypeOfSymbol(before), this.checker.getTypeOfSymbol(now), 'out');
  }

  /**
   * An exported type has no direction of its own, so it passes if it is compatible in either direction. The functions and classes
   * that use the type are checked in their own direction.
   */
  type(before: ts.Symbol, now: ts.Symbol): string[] {
    if (!(before.flags & ts.SymbolFlags.Type)) return [];
    if (!(now.flags & ts.SymbolFlags.Type)) return [': is no longer a type'];
    const [old, current] = [before, now].map((symbol) => this.checker.getDeclaredTypeOfSymbol(symbol)) as [ts.Type, ts.Type];
    const changes = this.#types(old, current, 'out');
    return changes.length === 0 || this.#types(old, current, 'in').length === 0 ? [] : changes;
  }

  #types(before: ts.Type, now: ts.Type, direction: Direction): string[] {
    const key = `${this.#idOf(before)} ${this.#idOf(now)} ${direction}`;
    if (!this.#results.has(key)) {
      // A recursive reference to the type is assumed to be compatible.
      this.#results.set(key, []);
      this.#results.set(key, this.#compare(before, now, direction).slice(0, 5));
    }
    return this.#results.get(key)!;
  }

  #idOf(type: ts.Type): number {
    if (!this.#ids.has(type)) this.#ids.set(type, this.#ids.size);
    return this.#ids.get(type)!;
  }

  #compare(before: ts.Type, now: ts.Type, direction: Direction): string[] {
    const { checker } = this;
    const changed = (): string[] => [`: changed from ${this.#textOf(before)} to ${this.#textOf(now)}`];
    // An unresolved type acts as `any`, which would hide every change.
    if ([before, now].some((type) => type.flags & ts.TypeFlags.Any && type !== checker.getAnyType() && type.aliasSymbol))
      return [`: ${this.#textOf(before)} cannot be resolved`];
    if (before === now) return [];
    const [source, target] = direction === 'out' ? [now, before] : [before, now];
    if (target.flags & (ts.TypeFlags.Any | ts.TypeFlags.Unknown) || source.flags & ts.TypeFlags.Never) return [];
    if (source.flags & ts.TypeFlags.Any) return changed();

    if (source.isUnion() || target.isUnion()) {
      // The sets of error codes and reason codes are open (docs/reference/errors.md): a release
      // may return a new one wherever it returned several.
      const allowsNewCodes = direction === 'out' && membersOf(target).filter(isErrorCode).length > 1;
      return membersOf(source).flatMap((member) => {
        if (allowsNewCodes && isErrorCode(member)) return [];
        if (direction === 'out' && this.#isFieldUpdate(member)) return [];
        let closest: string[] | undefined;
        for (const other of membersOf(target).toSorted((a, b) => this.#likeness(member, b) - this.#likeness(member, a))) {
          const changes = direction === 'out' ? this.#types(other, member, 'out') : this.#types(member, other, 'in');
          if (changes.length === 0) return [];
          closest ??= changes;
        }
        const verb = direction === 'out' ? 'can now be' : 'can no longer be';
        return closest![0]!.startsWith(':') ? [`: ${verb} ${this.#textOf(member)}`] : closest!;
      });
    }
    if (before.isTypeParameter() && now.isTypeParameter()) return [];
    // The compiler cannot evaluate a type that depends on a type parameter, so its definition must stay the same.
    if ([before, now].some((type) => this.#isDeferred(type))) {
      const [old, current] = [before, now].map((type) => this.#definitionOf(type));
      return old === current ? [] : [`: changed from ${old} to ${current}`];
    }
    if (before.flags & now.flags & ts.TypeFlags.UniqueESSymbol) return before.symbol.name === now.symbol.name ? [] : changed();
    if (before.isIntersection() && now.isIntersection() && before.types.length === now.types.length) {
      const changes = before.types.flatMap((part, at) => this.#types(part, now.types[at]!, direction));
      if (changes.length === 0 || !before.types.every(isObject)) return changes;
    }
    if (!isObject(before) || !isObject(now)) return checker.isTypeAssignableTo(source, target) ? [] : changed();

    const [generic, currentGeneric] = [before, now].map((type) =>
      hasFlag(type, ts.ObjectFlags.Reference) ? (type as ts.TypeReference).target : undefined,
    );
    if (generic !== undefined && generic === currentGeneric) {
      // This handles arrays, tuples, promises and other generic containers that a dependency declares.
      const [old, current] = [before, now].map((type) => checker.getTypeArguments(type as ts.TypeReference));
      return (generic.typeParameters ?? []).flatMap((_, at) =>
        this.#types(old![at]!, current![at]!, direction).map((change) => `<${at + 1}>${change}`),
      );
    }
    if (checker.isArrayType(target) && (checker.isArrayType(source) || checker.isTupleType(source))) {
      const losesMethods = target.getProperty('push') !== undefined && source.getProperty('push') === undefined;
      return losesMethods ? changed() : this.#types(before.getNumberIndexType()!, now.getNumberIndexType()!, direction);
    }

    if ([before, now].some(isOfDependency)) return checker.isTypeAssignableTo(source, target) ? [] : changed();

    // A generic type can expand infinitely, as in `map<U>(): List<U>`.
    const symbol = before.getSymbol();
    const enclosing = this.#open.filter((open) => open !== before && open.getSymbol() === symbol);
    if (enclosing.length >= NESTING_MAX || enclosing.some((open) => this.#textOf(open) === this.#textOf(before))) return [];
    this.#open.push(before);
    const changes = [
      ...this.#properties(before, now, direction),
      ...this.#signatures(before.getCallSignatures(), now.getCallSignatures(), direction),
      ...this.#signatures(publicConstructors(before), publicConstructors(now), direction),
      ...checker.getIndexInfosOfType(before).flatMap(({ keyType, type }) => {
        const current = checker.getIndexInfosOfType(now).find((index) => this.#types(keyType, index.keyType, 'in').length === 0);
        return (current === undefined ? [': is gone'] : this.#types(type, current.type, direction)).map(
          (change) => `[key]${change}`,
        );
      }),
    ];
    this.#open.pop();
    return changes;
  }

  #properties(before: ts.Type, now: ts.Type, direction: Direction): string[] {
    const [old, current] = [before, now].map((type) => this.#visibleProperties(type)) as [Properties, Properties];
    // A program obtains instances from the package, so a class can gain members even where it is a parameter.
    const isInstance = ((before.getSymbol()?.flags ?? 0) & ts.SymbolFlags.Class) !== 0;
    const flow = isInstance ? 'out' : direction;
    const changes = [...old].flatMap(([name, property]) => {
      const found = current.get(name);
      if (found === undefined) return [`.${name}: is gone`];
      if (flow === 'out' && isOptional(found) && !isOptional(property)) return [`.${name}: is now optional`];
      const [was, is] = [property, found].map((symbol) => this.checker.getTypeOfSymbol(symbol)) as [ts.Type, ts.Type];
      return this.#types(was, is, flow).map((change) => `.${name}${change}`);
    });
    const required = [...current].filter(([name, property]) => {
      const mustBeGiven = (symbol: ts.Symbol | undefined): boolean =>
        symbol !== undefined &&
        (flow === 'in' ? !isOptional(symbol) : hasModifier(symbol.valueDeclaration, ts.ModifierFlags.Abstract));
      return name !== 'prototype' && mustBeGiven(property) && !mustBeGiven(old.get(name));
    });
    return [...required.map(([name]) => `.${name}: is now required`), ...changes];
  }

  #visibleProperties(type: ts.Type): Properties {
    const visible = this.checker
      .getPropertiesOfType(type)
      .filter(({ name, valueDeclaration }) => !name.startsWith('#') && !hasModifier(valueDeclaration, ts.ModifierFlags.Private));
    // The name of a property whose key is a symbol ends with a number that differs between the versions.
    return new Map(visible.map((property) => [property.name.replace(/^(__@.*)@\d+$/, '$1'), property]));
  }

  /** Each released overload must have a compatible overload in the current version. */
  #signatures(before: readonly ts.Signature[], now: readonly ts.Signature[], direction: Direction): string[] {
    return before.flatMap((signature, at) => {
      const attempts = now.map((current) => this.#signature(signature, current, direction));
      return attempts.some((changes) => changes.length === 0)
        ? []
        : (attempts[at] ?? attempts[0] ?? [': can no longer be called']);
    });
  }

  #signature(before: ts.Signature, now: ts.Signature, direction: Direction): string[] {
    const changes: string[] = [];
    const [given, expected] = direction === 'out' ? [now, before] : [before, now];
    const allowed = direction === 'out' ? this.#requiredCount(expected) : expected.parameters.length;
    if (this.#requiredCount(given) > allowed)
      changes.push(`(argument ${allowed + 1}): is ${direction === 'out' ? 'now required' : 'gone'}`);
    for (const [at, parameter] of before.parameters.entries()) {
      const current = now.parameters[at];
      const found =
        current === undefined
          ? [': is gone']
          : this.#types(this.checker.getTypeOfSymbol(parameter), this.checker.getTypeOfSymbol(current), opposite(direction));
      changes.push(...found.map((change) => `(argument ${at + 1})${change}`));
    }
    for (const [at, parameter] of (before.typeParameters ?? []).entries()) {
      const current = now.typeParameters?.[at];
      const [was, is] = [parameter, current].map((type) => type?.getConstraint() ?? this.checker.getUnknownType());
      const found = current === undefined ? [': is gone'] : this.#types(was!, is!, opposite(direction));
      changes.push(...found.map((change) => `<${at + 1}>${change}`));
    }
    if (!(expected.getReturnType().flags & ts.TypeFlags.Void))
      changes.push(...this.#types(before.getReturnType(), now.getReturnType(), direction).map((change) => `()${change}`));
    return changes;
  }

  #requiredCount({ parameters }: ts.Signature): number {
    return parameters.filter(
      ({ valueDeclaration: node }) => node && ts.isParameter(node) && !node.questionToken && !node.dotDotDotToken,
    ).length;
  }

  /** Operations and versions gained this kind in 0.4.0. A program receives it only after it declares an updatable list. */
  #isFieldUpdate(type: ts.Type): boolean {
    const tag = type.getProperty('kind') ?? type.getProperty('facet');
    const name = tag === undefined ? type : this.checker.getTypeOfSymbol(tag);
    return name.isStringLiteral() && name.value === 'update';
  }

  /** Ranks the members of a union, so that a change is reported against the member that it most likely concerns. */
  #likeness(type: ts.Type, other: ts.Type): number {
    if (type === other) return Number.MAX_SAFE_INTEGER;
    if (!isObject(type) || !isObject(other)) return -1;
    const typeOf = (property: ts.Symbol | undefined): ts.Type | undefined => property && this.checker.getTypeOfSymbol(property);
    return type.getProperties().filter((property) => typeOf(property) === typeOf(other.getProperty(property.name))).length;
  }

  #isDeferred(type: ts.Type): boolean {
    const isEmpty = (): boolean => type.getProperties().length + this.checker.getIndexInfosOfType(type).length === 0;
    return (type.flags & ts.TypeFlags.Instantiable) !== 0 || (hasFlag(type, ts.ObjectFlags.Mapped) && isEmpty());
  }

  #definitionOf(type: ts.Type): string {
    return this.checker.typeToString(type, undefined, ts.TypeFormatFlags.NoTruncation | ts.TypeFormatFlags.InTypeAlias);
  }

  #textOf(type: ts.Type): string {
    return this.checker.typeToString(type);
  }
}

type Properties = ReadonlyMap<string, ts.Symbol>;

const membersOf = (type: ts.Type): readonly ts.Type[] => (type.isUnion() ? type.types : [type]);
const isErrorCode = (type: ts.Type): boolean =>
  type.isStringLiteral() && (Object.hasOwn(ERRORS, type.value) || knownReasonCode(type.value) !== undefined);
const isObject = (type: ts.Type): boolean =>
  type.isIntersection() ? type.types.every(isObject) : (type.flags & ts.TypeFlags.Object) !== 0;
const hasFlag = (type: ts.Type, flag: ts.ObjectFlags): boolean =>
  (type.flags & ts.TypeFlags.Object) !== 0 && ((type as ts.ObjectType).objectFlags & flag) !== 0;
const isOfDependency = (type: ts.Type): boolean => {
  const { flags = 0, declarations = [] } = type.getSymbol() ?? {};
  const isNamed = (flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface)) !== 0;
  return isNamed && declarations.some((node) => node.getSourceFile().fileName.includes('/node_modules/'));
};
const isOptional = ({ flags }: ts.Symbol): boolean => (flags & ts.SymbolFlags.Optional) !== 0;
const hasModifier = (node: ts.Declaration | undefined, modifier: ts.ModifierFlags): boolean =>
  node !== undefined && (ts.getCombinedModifierFlags(node) & modifier) !== 0;
const publicConstructors = (type: ts.Type): ts.Signature[] =>
  type.getConstructSignatures().filter(({ declaration }) => !hasModifier(declaration, ts.ModifierFlags.Private));
