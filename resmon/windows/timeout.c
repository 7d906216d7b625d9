/* `timeout [/t] SECONDS [/nobreak]`, for Wine versions that lack timeout.exe. Control scripts use
 * it to wait, because they have no WScript.Sleep. Key presses are ignored. */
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
