/**
 * The student's progress in each lesson, saved in localStorage if the browser allows it.
 */
import type { Lesson } from './lesson';

const STORAGE_KEY = 'wolfden.lessons';

export interface LessonProgress {
  /** The index of the answer that was given; null while the question is open. */
  answer: number | null;
  /**
   * The labels of the actions of the current attempt at the task; null before the task is begun.
   */
  attempt: string[] | null;
  /** The student has let the rest of the task run. */
  isFinished: boolean;
  /** Some attempt has met all goals. */
  isSolved: boolean;
}
export const NOT_BEGUN: LessonProgress = {
  answer: null,
  attempt: null,
  isFinished: false,
  isSolved: false,
};

class ProgressStore {
  #byScenario = $state.raw(load());

  of(lesson: Lesson): LessonProgress {
    return { ...NOT_BEGUN, ...this.#byScenario[lesson.scenario] };
  }

  update(lesson: Lesson, changes: Partial<LessonProgress>): void {
    this.#byScenario = {
      ...this.#byScenario,
      [lesson.scenario]: { ...this.of(lesson), ...changes },
    };
    try {
      localStorage.setItem(STORAGE_KEY, JSON.stringify(this.#byScenario));
    } catch {
      // Without storage the progress lasts until the page is reloaded.
    }
  }
}

function load(): Record<string, Partial<LessonProgress>> {
  try {
    return { ...JSON.parse(localStorage.getItem(STORAGE_KEY) ?? '{}') };
  } catch {
    return {};
  }
}

export const progress = new ProgressStore();
