/* `timeout.exe` for a Wine that has none: control scripts wait with it, because they have no
 * WScript.Sleep. `timeout [/t] SECONDS [/nobreak]`. Nobody is there to press a key. */
#include <stdlib.h>
#include <windows.h>

int main(int count, char **words) {
    int at;
    for (at = 1; at < count; at++) {
        char *end;
        long seconds = strtol(words[at], &end, 10);
        if (end != words[at] && *end == 0 && seconds >= 0 && seconds <= 99999) {
            Sleep((DWORD)seconds * 1000);
            return 0;
        }
    }
    return 1;
}
