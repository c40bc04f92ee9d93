// Counters behind Redis's protocol, with a thread for each connection. Usage: HOST PORT FIXED
//
// The race: an increment reads the counter and writes it in two critical sections.

#include <arpa/inet.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// As if the function were in another file.
#define APART __attribute__((noinline))

enum { WORDS_MAX = 4, WORD_MAX = 64, BUCKETS = 256 };

struct counter {
    char key[WORD_MAX];
    long value;
    struct counter *next;
};

static struct counter *buckets[BUCKETS];
static pthread_mutex_t table_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_mutex_t update_lock = PTHREAD_MUTEX_INITIALIZER;
static bool is_fixed;

static APART struct counter *table_find(const char *key) {
    unsigned hash = 0;
    for (const char *at = key; *at; at++) hash = 31 * hash + (unsigned char)*at;
    struct counter **place = &buckets[hash % BUCKETS];
    while (*place && strcmp((*place)->key, key) != 0) place = &(*place)->next;
    if (!*place) {
        *place = calloc(1, sizeof **place);
        if (!*place) abort();
        snprintf((*place)->key, WORD_MAX, "%s", key);
    }
    return *place;
}

static APART long table_get(const char *key) {
    pthread_mutex_lock(&table_lock);
    long value = table_find(key)->value;
    pthread_mutex_unlock(&table_lock);
    return value;
}

static APART void table_put(const char *key, long value) {
    pthread_mutex_lock(&table_lock);
    table_find(key)->value = value;
    pthread_mutex_unlock(&table_lock);
}

static APART long command_increment(const char *key, long amount) {
    if (is_fixed) pthread_mutex_lock(&update_lock);
    long value = table_get(key) + amount;
    table_put(key, value);
    if (is_fixed) pthread_mutex_unlock(&update_lock);
    return value;
}

// Returns the number of words, or 0 at the end of the connection.
static APART long request_read(FILE *input, char words[WORDS_MAX][WORD_MAX]) {
    char line[WORD_MAX];
    long count = fgets(line, WORD_MAX, input) ? strtol(line + 1, NULL, 10) : 0;
    if (count > WORDS_MAX) return 0;
    for (long at = 0; at < count; at++) {
        if (!fgets(line, WORD_MAX, input) || !fgets(words[at], WORD_MAX, input)) return 0;
        words[at][strcspn(words[at], "\r")] = '\0';
    }
    return count;
}

static APART void request_answer(int socket, long count, char words[WORDS_MAX][WORD_MAX]) {
    if (count == 3 && strcmp(words[0], "INCRBY") == 0) {
        dprintf(socket, ":%ld\r\n", command_increment(words[1], strtol(words[2], NULL, 10)));
    } else if (count == 2 && strcmp(words[0], "GET") == 0) {
        char text[WORD_MAX];
        int length = snprintf(text, WORD_MAX, "%ld", table_get(words[1]));
        dprintf(socket, "$%d\r\n%s\r\n", length, text);
    } else if (strcmp(words[0], "ROLE") == 0) {
        dprintf(socket, "*1\r\n$6\r\nmaster\r\n");
    } else {
        dprintf(socket, "-ERR unknown command\r\n");
    }
}

static void *connection_serve(void *argument) {
    int socket = (int)(intptr_t)argument;
    FILE *input = fdopen(socket, "r");
    if (!input) abort();
    char words[WORDS_MAX][WORD_MAX];
    for (long count; (count = request_read(input, words)) > 0;) request_answer(socket, count, words);
    fclose(input);
    return NULL;
}

int main(int count, char **arguments) {
    if (count != 4) return 64;
    is_fixed = strcmp(arguments[3], "1") == 0;
    signal(SIGPIPE, SIG_IGN);
    struct sockaddr_in address = {.sin_family = AF_INET};
    address.sin_port = htons((uint16_t)strtol(arguments[2], NULL, 10));
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (inet_pton(AF_INET, arguments[1], &address.sin_addr) != 1 ||
        bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, 64) != 0) {
        perror("listen");
        return 1;
    }
    for (;;) {
        pthread_t thread;
        intptr_t socket = accept(listener, NULL, NULL);
        if (socket >= 0 && pthread_create(&thread, NULL, connection_serve, (void *)socket) == 0) {
            pthread_detach(thread);
        }
    }
}
