// Functions of the second vDSO, in the C calling convention. `sys.rs` supplies the constants.
.pushsection .rodata.tribunal_stub, "a"
.balign 16
.globl TRIBUNAL_STUB_CODE
TRIBUNAL_STUB_CODE:
// Entry points, 8 bytes apart, in the order of `image::FUNCTIONS`.
    jmp .Lstub_clock_gettime
.balign 8
    jmp .Lstub_gettimeofday
.balign 8
    jmp .Lstub_time
.balign 8
    movabs rax, {real_getcpu}
    jmp qword ptr [rax]

.Lstub_clock_gettime:
    cmp edi, 31
    ja .Lstub_other_clock
    mov eax, {wall_ids} | {monotonic_ids}
    bt eax, edi
    jnc .Lstub_other_clock
    push rsi
    call .Lstub_now
    pop rsi
    mov [rsi], rax
    mov [rsi + 8], rdx
    xor eax, eax
    ret
.Lstub_other_clock:
    movabs rax, {real_gettime}
    jmp qword ptr [rax]

.Lstub_gettimeofday:
    test rsi, rsi
    jz .Lstub_zone_done
    mov qword ptr [rsi], 0
.Lstub_zone_done:
    test rdi, rdi
    jz .Lstub_day_done
    push rdi
    xor edi, edi
    call .Lstub_now
    pop rdi
    mov [rdi], rax
    mov eax, edx
    xor edx, edx
    mov ecx, 1000
    div ecx
    mov [rdi + 8], rax
.Lstub_day_done:
    xor eax, eax
    ret

.Lstub_time:
    push rdi
    xor edi, edi
    call .Lstub_now
    pop rdi
    test rdi, rdi
    jz .Lstub_time_done
    mov [rdi], rax
.Lstub_time_done:
    ret

// Reads the clock with the id in edi, as `Page::serve` does: seconds in rax, nanoseconds in rdx.
.Lstub_now:
    push rbp
    mov rbp, rsp
    push rbx
    push r12
    push r13
    push r14
    sub rsp, 16
    and rsp, -16
    movabs rbx, {page}
    mov r12d, edi
    xor r13d, r13d
    mov eax, {monotonic_ids}
    bt eax, edi
    setc r13b                       // `Clock`, which is also the id of the host's clock
.Lstub_again:
    mov r14d, [rbx]                 // generation
    mov edi, r13d
    mov rsi, rsp
    movabs rax, {real_gettime}
    call qword ptr [rax]
    imul r8, qword ptr [rsp], 1000000000
    add r8, [rsp + 8]               // host's time
    mov eax, r14d
    and eax, 1
    imul eax, eax, {slot_size}
    imul esi, r13d, {skew_size}
    add esi, eax
    lea rsi, [rbx + rsi + {slots}]  // `Skew`
    mov rax, r8
    sub rax, [rsi]                  // base
    imul qword ptr [rsi + 16]       // drift
    shrd rax, rdx, 32
    add rax, [rsi + 8]              // offset
    lea r9, [rax + r8]              // node's time
    mov rcx, [rsi + 32]             // strobe_period
    test rcx, rcx
    jle .Lstub_check
    mov rax, r8
    sub rax, [rsi + 40]             // strobe_start
    js .Lstub_check
    xor edx, edx
    div rcx
    test al, 1
    jz .Lstub_check
    add r9, [rsi + 24]              // strobe_by
.Lstub_check:
    cmp r14d, [rbx]
    jne .Lstub_again                // only after a completed change
    lock inc qword ptr [rbx + 8 * r13 + {readings}]
    test r13d, r13d
    jz .Lstub_split
    mov rax, [rbx + {latest}]
.Lstub_raise:
    cmp r9, rax
    cmovl r9, rax
    jle .Lstub_split
    lock cmpxchg [rbx + {latest}], r9
    jne .Lstub_raise
.Lstub_split:
    xor edx, edx
    mov rax, [rbx + 8 * r12 + {shifts}]
    add rax, r9
    cmovs rax, rdx
    mov ecx, 1000000000
    div rcx
    lea rsp, [rbp - 32]
    pop r14
    pop r13
    pop r12
    pop rbx
    pop rbp
    ret
.org TRIBUNAL_STUB_CODE + {size}
.popsection
