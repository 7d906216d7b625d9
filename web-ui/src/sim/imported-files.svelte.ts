/**
 * Files of a real cluster that the user dropped on the page. Its log is drawn and a copy of it can
 * be simulated, all within the browser.
 */
import { errorText } from '../api/error-text';
import { router } from '../stores/router.svelte';
import { sim, type ImportResult } from './sim.svelte';

const MAX_BYTES = 100_000_000;

class ImportedFilesStore {
  /** The file names, while the files are being read or shown. */
  names = $state<string | null>(null);
  result = $state.raw<ImportResult | null>(null);
  problem = $state<string | null>(null);
  title = $derived(`${this.result?.Name ?? 'Imported cluster'}, from ${this.names ?? ''}`);

  async read(list: FileList | null | undefined): Promise<void> {
    // Copy the list: it is emptied when the input is reset.
    const files = [...(list ?? [])];
    if (files.length === 0) return;

    this.names = files.map((file) => file.name).join(' and ');
    this.result = null;
    this.problem = null;
    if (files.reduce((sum, file) => sum + file.size, 0) > MAX_BYTES) {
      this.problem = `The files exceed the ${MAX_BYTES / 1e6} MB limit. To collect only the last hour of logs, run “Get-ClusterLog -TimeSpan 60”. To read larger logs, run “cluster import FILE --html report.html”.`;
      return;
    }

    try {
      const result = await sim.readFiles(files);
      this.result = result;
      // A configuration without a log has no history to show, but may lack something.
      const isWhole = result.Findings.every(({ Mark }) => Mark !== 'LeftOut');
      if (result.Log === null && isWhole) await this.simulate();
    } catch (error) {
      this.problem = errorText(error);
    }
  }

  async simulate(): Promise<void> {
    if (this.result?.State == null)
      this.problem = this.result?.Problem ?? 'There is nothing to simulate.';
    else {
      const { State, Conditions } = this.result;
      await sim.load({ State, Conditions }, this.title);
      this.close();
      router.go('#/');
    }
  }

  /** Returns to the previous view. */
  close(): void {
    this.names = null;
    this.result = null;
    this.problem = null;
  }
}

export const importedFiles = new ImportedFilesStore();
