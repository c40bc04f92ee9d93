// Functions of the world's vDSO, in the C calling convention. `tracing.rs` supplies the constants.
.pushsection .rodata.tribunal_world_clock, "a"
.balign 16
.globl TRIBUNAL_WORLD_CLOCK
TRIBUNAL_WORLD_CLOCK:
    jmp .Lworld_clock_gettime
.balign 8
    jmp .Lworld_gettimeofday
.balign 8
    jmp .Lworld_time
.balign 8
    test rdi, rdi                   // getcpu
    jz .Lworld_cpu_done
    movabs r8, {processor}
    mov eax, [r8]
    mov [rdi], eax
.Lworld_cpu_done:
    xor eax, eax
    test rsi, rsi
    jz .Lworld_return
    mov [rsi], eax
.Lworld_return:
    ret

.Lworld_clock_gettime:
    cmp edi, 31
    ja .Lworld_other_clock
    mov eax, {wall_ids} | {monotonic_ids}
    bt eax, edi
    jnc .Lworld_other_clock
    xor r9d, r9d
    mov eax, {monotonic_ids}
    bt eax, edi
    setc r9b
    call .Lworld_now
    mov [rsi], rax
    mov [rsi + 8], rdx
    xor eax, eax
    ret
.Lworld_other_clock:
    mov eax, {clock_gettime}
    syscall
    ret

.Lworld_gettimeofday:
    xor r9d, r9d
    test rsi, rsi
    jz .Lworld_zone_done
    mov [rsi], r9
.Lworld_zone_done:
    test rdi, rdi
    jz .Lworld_day_done
    call .Lworld_now
    mov [rdi], rax
    mov eax, edx
    xor edx, edx
    mov ecx, 1000
    div ecx
    mov [rdi + 8], rax
.Lworld_day_done:
    xor eax, eax
    ret

.Lworld_time:
    xor r9d, r9d
    call .Lworld_now
    test rdi, rdi
    jz .Lworld_return
    mov [rdi], rax
    ret

// Reads the `Clock` in r9: seconds in rax, nanoseconds in rdx.
.Lworld_now:
    movabs r8, {page}
    dec qword ptr [r8 + {budget}]
    jns .Lworld_read
    mov eax, {sched_yield}          // a loop on the clock must let the others run
    syscall
.Lworld_read:
    inc qword ptr [r8 + 8 * r9 + {readings}]
    mov rax, [r8 + {readings}]
    add rax, [r8 + {readings} + 8]
    imul rax, [r8 + {cost}]
    add rax, [r8 + 8 * r9 + {times}]
    xor edx, edx
    mov ecx, 1000000000
    div rcx
    ret
.org TRIBUNAL_WORLD_CLOCK + {size}
.popsection
