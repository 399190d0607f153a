/**
 * Runs test files with a bug planted in one source file. One vitest instance serves many runs and transforms only the mutated file again,
 * because starting vitest and transforming the store take longer than most tests do. Each run still gets a new process.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { createVitest, type Vitest } from 'vitest/node';
import { testConfig } from '../../support/test-config.js';
import type { Mutant, SeedSearch } from './mutant.js';

export interface MutantRun {
  /** The first test that failed. Null if none did, or if it only timed out, which a busy machine can cause too. */
  readonly failure: { readonly test: string; readonly message: string } | null;
  /** Every error of the run, including those outside tests. */
  readonly errors: readonly string[];
}

export class MutantRunner {
  #vitest: Promise<Vitest> | undefined;
  #planted: Mutant | undefined;

  /** Calls must not overlap. */
  async run(mutant: Mutant, testFile: string, search: SeedSearch = {}): Promise<MutantRun> {
    const first = await this.#run(mutant, testFile, search, 1);
    // On a busy machine, a timeout can end the run before the test that finds the bug.
    return first.failure === null && first.errors.length > 0 ? this.#run(mutant, testFile, search, 0) : first;
  }

  /** @param bail the number of failures that ends the run, or 0 to run every test */
  async #run(mutant: Mutant, testFile: string, search: SeedSearch, bail: number): Promise<MutantRun> {
    const vitest = await (this.#vitest ??= this.#start());
    vitest.getRootProject().config.bail = bail;
    for (const { file } of [this.#planted ?? mutant, mutant]) vitest.invalidateFile(path.resolve(file));
    this.#planted = mutant;
    vitest.provide('seedSearch', search);

    const title = testFile === mutant.foundBy ? mutant.test : undefined;
    const filter = title === undefined ? {} : { testNamePattern: new RegExp(title.replace(/\W/g, '\\$&')) };
    const specification = vitest.getRootProject().createSpecification(path.resolve(testFile), filter);
    const { unhandledErrors } = await vitest.runTestSpecifications([specification]);
    const module = specification.testModule!;
    const failures = [...module.children.allTests('failed')].flatMap((test) =>
      test.result().errors!.map(({ name, message }) => ({ test: test.fullName, name, message })),
    );
    return {
      failure: failures.find(({ name }) => name !== 'TestTimeoutError') ?? null,
      errors: [...failures, ...module.errors(), ...(unhandledErrors as Error[])].map(({ message }) => message),
    };
  }

  async close(): Promise<void> {
    await (await this.#vitest)?.close();
  }

  async #start(): Promise<Vitest> {
    const load = (id: string): string | undefined => {
      const mutant = this.#planted;
      if (mutant === undefined || id !== path.resolve(mutant.file)) return undefined;
      return readFileSync(id, 'utf8').replace(mutant.find, () => mutant.replace);
    };
    const config = testConfig({
      setupFiles: ['test/simulation/mutants/no-shrinking.ts'],
      testTimeout: 10 * 60_000,
      // A planted bug must not reach the caches on disk, where other test runs would find it.
      fsModuleCache: false,
      cache: false,
    });
    const vitest = await createVitest(
      { config: false, watch: false, reporters: [{}] },
      { ...config, plugins: [{ name: 'mutant', enforce: 'pre', load }] },
    );
    await vitest.standalone();
    return vitest;
  }
}
