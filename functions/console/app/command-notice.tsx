/** @module The last command's result. It belongs to the whole page, because the user may move on while a command runs. */
import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";

export const notice = signal("");

/** Shows the last command's result, until the user clicks another button or link. */
export function CommandNotice() {
  useEffect(() => {
    const clearNotice = ({ target, detail }: MouseEvent) => {
      if (detail <= 1 && target instanceof Element && target.closest("a, button"))
        notice.value = "";
    };
    addEventListener("click", clearNotice, { capture: true });
    return () => {
      removeEventListener("click", clearNotice, { capture: true });
      notice.value = "";
    };
  }, []);
  return (
    <p class="notice" role="status">
      {notice.value}
    </p>
  );
}
