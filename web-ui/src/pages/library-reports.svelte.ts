/**
 * The reports of `cluster dll inspect` and `cluster dll test` that a lab has made or the user has
 * supplied, until a reload.
 */
import { parseLibraryReport, type Inspection, type TestReport } from '../api/library-report';
import type { ResourceType } from '../api/types';

type Report = Inspection | TestReport;
const baseName = (path: string) => path.split(/[\\/]/).at(-1)?.toLowerCase();

class LibraryReports {
  all = $state.raw<readonly Report[]>([]);
  problem = $state<string | null>(null);

  add(report: Report): void {
    this.all = [
      report,
      ...this.all.filter((other) => other.kind !== report.kind || other.file !== report.file),
    ];
  }

  ofType(type: ResourceType): Report[] {
    return this.all.filter((report) =>
      report.kind === 'test'
        ? report.type === type.Name
        : report.types.includes(type.Name) || baseName(report.file) === baseName(type.DllName),
    );
  }

  async read(list: FileList | null | undefined): Promise<void> {
    this.problem = null;
    // Copy the list: it is emptied when the input is reset.
    for (const file of [...(list ?? [])]) {
      const report = parseLibraryReport(await readText(file));
      if (report !== null) this.add(report);
      else
        this.problem = `${file.name} is not a library report. To create one, run: cluster dll test LIBRARY --type TYPE --json > test.json`;
    }
  }
}

/** Unlike `File.text`, a `FileReader` honours the byte order mark of UTF-16. */
const readText = (file: File): Promise<string> =>
  new Promise((resolve) => {
    const reader = new FileReader();
    reader.onloadend = () => resolve(typeof reader.result === 'string' ? reader.result : '');
    reader.readAsText(file);
  });

export const libraryReports = new LibraryReports();
